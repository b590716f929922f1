//! Tests in a module for the word that each has to get.

use std::{
    sync::{Arc, Condvar, Mutex, atomic::Ordering::SeqCst, atomic::*},
    thread,
    time::Duration,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

async fn lose_an_update() {
    let count = &*Box::leak(Box::new(AtomicU32::new(0)));
    let add = || tokio::spawn(async { count.store(count.load(SeqCst) + 1, SeqCst) });
    tokio::try_join!(add(), add()).unwrap();
    assert!(count.load(SeqCst) == 2, "an update is lost");
}

mod fails {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn tasks_race() {
        lose_an_update().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_aborted_task_drops_in_order() {
        let slots = Arc::new(tokio::sync::Semaphore::new(1));
        let (sender, receiver) = tokio::sync::oneshot::channel::<()>();
        let owned = (sender, slots.clone().try_acquire_owned().unwrap());
        tokio::spawn(async move {
            let _owned = owned;
            std::future::pending::<()>().await;
        })
        .abort();
        receiver.await.ok();
        assert!(slots.available_permits() == 1, "the permit is not back");
    }

    /// The window ends inside std, which has no steps.
    #[test]
    fn a_wake_up_is_lost() {
        fn wait_for(flag: &AtomicBool, lock: &Mutex<()>, signal: &Condvar) {
            let guard = lock.lock().unwrap();
            if !flag.load(SeqCst) {
                drop(signal.wait(guard));
            }
        }
        let (flag, lock, signal) = (AtomicBool::new(false), Mutex::new(()), Condvar::new());
        thread::scope(|scope| {
            scope.spawn(|| wait_for(&flag, &lock, &signal));
            scope.spawn(|| {
                flag.store(true, SeqCst);
                signal.notify_all();
            });
        });
    }

    /// Any one writer that is not held back hides it.
    #[test]
    fn all_of_a_crowd_are_half_done() {
        let (first, second) = (AtomicBool::new(false), AtomicBool::new(false));
        thread::scope(|scope| {
            for _ in 0..30 {
                scope.spawn(|| {
                    first.store(true, SeqCst);
                    second.store(true, SeqCst);
                });
            }
            scope.spawn(|| assert!(!first.load(SeqCst) || second.load(SeqCst), "half done"));
        });
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_body_echoes_a_task() {
        static IS_HOT: AtomicBool = AtomicBool::new(false);
        assert!(tokio::spawn(async { panic!("as in every run") }).await.is_err());
        let (serve, bread) = tokio::sync::oneshot::channel();
        tokio::spawn(async { IS_HOT.store(true, SeqCst) });
        tokio::spawn(async { serve.send(assert!(IS_HOT.load(SeqCst), "the oven is cold")) });
        bread.await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_task_overflows() {
        tokio::spawn(async { std::hint::black_box(&mut [0_u8; 3 << 20]).len() }).await.unwrap();
    }

    #[test]
    fn after_a_flood() {
        (0..3_000).for_each(|_| println!("{:\u{ffff}<1000}\u{1b}\0", "]]>"));
        panic!("the last words");
    }
}

/// Each needs one delay at a wait or at a call of the kernel.
mod late {
    use super::*;
    use std::{
        fs::File,
        io::{Read, Write},
    };

    #[test]
    fn equal_sleeps_end_together() {
        let count = AtomicU32::new(0);
        let add = || {
            thread::sleep(Duration::from_millis(10));
            count.store(count.load(SeqCst) + 1, SeqCst);
        };
        thread::scope(|scope| {
            scope.spawn(add);
            add();
        });
        assert!(count.load(SeqCst) == 2, "a sleeper's update is lost");
    }

    #[test]
    fn a_pipe_is_read_between_two_writes() {
        let (mut reader, mut writer) = std::io::pipe().unwrap();
        thread::spawn(move || [b"a", b"b"].map(|byte| writer.write(byte).is_ok()));
        assert!(reader.read(&mut [0; 2]).unwrap() == 2, "half of the line");
    }

    #[test]
    fn files_are_locked_in_two_orders() {
        let lock = |names: [&str; 2]| {
            let files = names.map(|name| File::create(std::env::temp_dir().join(name)).unwrap());
            files.iter().for_each(|file| file.lock().unwrap());
        };
        thread::scope(|scope| drop([scope.spawn(|| lock(["a", "b"])), scope.spawn(|| lock(["b", "a"]))]));
    }
}

mod risks {
    use super::*;

    #[tokio::test]
    async fn flavor() {
        lose_an_update().await;
    }

    #[tokio::test]
    async fn short_io() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut near = tokio::net::TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        near.write_all(b"ping").await.unwrap();
        assert_eq!(listener.accept().await.unwrap().0.read(&mut [0; 8]).await.unwrap(), 4);
    }

    #[tokio::test]
    async fn the_panic_is_silent() {
        tokio::spawn(async { std::panic::resume_unwind(Box::new(())) });
        tokio::time::sleep(Duration::from_millis(1)).await;
    }

    /// The runtime is on a thread of its own, as under a timeout attribute.
    #[test]
    fn task_panics() {
        #[tokio::main(flavor = "current_thread")]
        async fn body() {
            tokio::spawn(async { panic!("on purpose") });
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        thread::spawn(body).join().unwrap();
    }
}

mod passes {
    use super::*;

    #[test]
    fn alone() {
        assert_eq!(u8::MAX.checked_add(1), None);
    }

    #[tokio::test(flavor = "current_thread")]
    async fn names_its_flavor() {
        lose_an_update().await;
    }

    #[tokio::test]
    async fn pauses_time() {
        tokio::time::pause();
        lose_an_update().await;
    }

    #[test]
    fn a_runtime_has_large_stacks() {
        let runtime = tokio::runtime::Builder::new_multi_thread().thread_stack_size(8 << 20).build().unwrap();
        runtime.block_on(runtime.spawn(async { std::hint::black_box(&mut [0_u8; 3 << 20]).len() })).unwrap();
    }

    #[test]
    fn a_long_sleep_outlasts_two_short_ones() {
        let (ticks, (start, started)) = (AtomicU32::new(0), std::sync::mpsc::channel());
        thread::scope(|scope| {
            scope.spawn(|| {
                start.send(()).unwrap();
                (0..2).for_each(|_| thread::sleep(Duration::from_millis(50)));
                ticks.store(2, SeqCst);
            });
            started.recv().unwrap();
            thread::sleep(Duration::from_micros(100_030));
            assert!(ticks.load(SeqCst) == 2 || !cfg!(delay_sim));
        });
    }

    #[test]
    fn runtimes_share_no_threads() {
        let thread_of_a_task = |runtime: &tokio::runtime::Runtime| {
            runtime.block_on(runtime.spawn(async { thread::current().id() })).unwrap()
        };
        let [one, other] = [(); 2].map(|()| tokio::runtime::Runtime::new().unwrap());
        assert_ne!(thread_of_a_task(&one), thread_of_a_task(&other));
    }

    /// `poll` calls them full long before a write would block.
    #[test]
    fn unix_sockets_and_pipes_take_many_small_writes() {
        use std::io::{Read, Write};
        let ((near, far), (reader, writer)) =
            (std::os::unix::net::UnixStream::pair().unwrap(), std::io::pipe().unwrap());
        let fill = |mut writer: Box<dyn Write>, times| (0..times).for_each(|_| writer.write_all(&[7; 600]).unwrap());
        fill(Box::new(near), 100);
        fill(Box::new(writer), 95);
        assert_eq!(far.chain(reader).read_to_end(&mut Vec::new()).unwrap(), 195 * 600);
    }

    #[test]
    fn a_blocking_write_is_whole() {
        use std::io::Write;
        let ((mut near, mut far), (mut reader, mut writer)) =
            (std::os::unix::net::UnixStream::pair().unwrap(), std::io::pipe().unwrap());
        thread::spawn(move || std::io::copy(&mut far, &mut writer));
        let copied = thread::spawn(move || std::io::copy(&mut reader, &mut std::io::sink()).unwrap());
        assert_eq!(near.write(&vec![7; 300_000]).unwrap(), 300_000);
        drop(near);
        assert_eq!(copied.join().unwrap(), 300_000);
    }

    #[test]
    fn a_sender_of_datagrams_waits_for_room() {
        use std::os::unix::net::UnixDatagram;
        let path = std::env::temp_dir().join(format!("delay-{}.socket", std::process::id()));
        let (receiver, sender) = (UnixDatagram::bind(&path).unwrap(), UnixDatagram::unbound().unwrap());
        thread::scope(|scope| {
            scope.spawn(|| (0..30).for_each(|n| assert_eq!(sender.send_to(&[n], &path).unwrap(), 1)));
            (0..30).for_each(|_| assert_eq!(receiver.recv(&mut [0]).unwrap(), 1));
        });
        std::fs::remove_file(path).unwrap();
    }

    #[test]
    fn a_shutdown_ends_the_wait_for_a_unix_client() {
        use std::os::{linux::net::SocketAddrExt, unix::net};
        let address = net::SocketAddr::from_abstract_name(format!("delay-{}", std::process::id())).unwrap();
        let listener = net::UnixListener::bind_addr(&address).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| unsafe { libc::shutdown(std::os::fd::AsRawFd::as_raw_fd(&listener), libc::SHUT_RD) });
            assert_eq!(listener.accept().unwrap_err().raw_os_error(), Some(libc::EINVAL));
        });
    }

    #[test]
    fn a_shutdown_ends_the_wait_for_a_datagram() {
        let socket = std::net::UdpSocket::bind("LOCALHOST:0").unwrap();
        socket.connect(socket.local_addr().unwrap()).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| unsafe { libc::shutdown(std::os::fd::AsRawFd::as_raw_fd(&socket), libc::SHUT_RD) });
            assert_eq!(socket.recv(&mut [0]).unwrap(), 0);
        });
    }

    #[test]
    fn a_lock_spins() {
        let (is_held, inside) = (AtomicBool::new(false), AtomicU32::new(0));
        let enter = || {
            while is_held.swap(true, SeqCst) {}
            assert_eq!((inside.fetch_add(1, SeqCst), inside.fetch_sub(1, SeqCst)), (0, 1));
            is_held.store(false, SeqCst);
        };
        thread::scope(|scope| drop([scope.spawn(enter), scope.spawn(enter)]));
    }

    #[test]
    fn c_code_waits_for_a_condition() {
        static mut LOCK: libc::pthread_mutex_t = libc::PTHREAD_MUTEX_INITIALIZER;
        static mut SIGNAL: libc::pthread_cond_t = libc::PTHREAD_COND_INITIALIZER;
        static IS_SET: AtomicBool = AtomicBool::new(false);
        let locked = |work: fn()| unsafe {
            libc::pthread_mutex_lock(&raw mut LOCK);
            work();
            libc::pthread_mutex_unlock(&raw mut LOCK);
        };
        let setter = thread::spawn(move || {
            locked(|| IS_SET.store(unsafe { libc::pthread_cond_signal(&raw mut SIGNAL) } == 0, SeqCst))
        });
        locked(|| {
            while !IS_SET.load(SeqCst) {
                unsafe { libc::pthread_cond_wait(&raw mut SIGNAL, &raw mut LOCK) };
            }
        });
        setter.join().unwrap();
    }

    #[test]
    fn a_timer_counts_its_intervals() {
        let (tick, mut count) = (libc::timespec { tv_sec: 0, tv_nsec: 1_000_000 }, 0_u64);
        unsafe {
            let fd = libc::timerfd_create(libc::CLOCK_MONOTONIC, 0);
            libc::timerfd_settime(fd, 0, &libc::itimerspec { it_interval: tick, it_value: tick }, std::ptr::null_mut());
            thread::sleep(Duration::from_micros(3_500));
            assert!(libc::read(fd, (&raw mut count).cast(), 8) == 8 && count >= 3);
            assert!(libc::read(fd, (&raw mut count).cast(), 8) == 8 && count >= 1);
        }
    }

    #[test]
    fn a_datagram_tells_its_destination() {
        use std::os::fd::AsRawFd;
        let (socket, mut control) = (std::net::UdpSocket::bind("0.0.0.0:0").unwrap(), [0_u64; 8]);
        unsafe {
            libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_IP, libc::IP_PKTINFO, [1].as_ptr().cast(), 4);
            socket.send_to(b"x", ("127.0.0.7", socket.local_addr().unwrap().port())).unwrap();
            let mut message =
                libc::msghdr { msg_control: control.as_mut_ptr().cast(), msg_controllen: 64, ..std::mem::zeroed() };
            assert_eq!(
                (libc::recvmsg(socket.as_raw_fd(), &raw mut message, 0), message.msg_flags),
                (0, libc::MSG_TRUNC)
            );
            let info = *libc::CMSG_DATA(libc::CMSG_FIRSTHDR(&message)).cast::<libc::in_pktinfo>();
            assert_eq!(
                (info.ipi_addr.s_addr.to_ne_bytes(), info.ipi_ifindex, message.msg_controllen),
                ([127, 0, 0, 7], 1, 32)
            );
        }
    }

    #[test]
    #[cfg(target_arch = "x86_64")]
    fn the_processors_counter_follows_a_sleep() {
        let before = unsafe { std::arch::x86_64::_rdtsc() };
        thread::sleep(Duration::from_millis(20));
        assert!(unsafe { std::arch::x86_64::__rdtscp(&mut 0) } - before > 10_000_000);
    }

    /// Without optimisation, only the simulator's build has a function for this.
    #[test]
    #[cfg(all(target_arch = "x86_64", delay_sim))]
    fn wide_atomics_link() {
        #[target_feature(enable = "cmpxchg16b")]
        unsafe fn exchange(word: &mut u128, old: u128) -> u128 {
            unsafe { std::arch::x86_64::cmpxchg16b(word, old, 7 << 64 | 9, SeqCst, SeqCst) }
        }
        let mut word = 1 << 100;
        assert_eq!(
            unsafe { [exchange(&mut word, 0), exchange(&mut word, 1 << 100), word] },
            [1 << 100, 1 << 100, 7 << 64 | 9]
        );
    }
}

/// Too long for a schedule for each place, and for a whole log.
mod long {
    use super::*;

    fn stress(last: impl Fn() + Sync) {
        let count = AtomicU32::new(0);
        let work = || {
            for _ in 0..150_000 {
                count.fetch_add(1, SeqCst);
                count.fetch_sub(1, SeqCst);
            }
            last();
        };
        thread::scope(|scope| drop([scope.spawn(work), scope.spawn(work)]));
    }

    #[test]
    fn is_right() {
        stress(|| ());
    }

    fn lose_an_update_after(updates: u32) {
        let count = AtomicU32::new(0);
        let add = || count.store(count.load(SeqCst) + 1, SeqCst);
        // Steps count from the second thread on.
        thread::spawn(|| ()).join().unwrap();
        (0..updates).for_each(|_| add());
        thread::scope(|scope| drop([scope.spawn(add), scope.spawn(add)]));
        assert!(count.load(SeqCst) == updates + 2, "the last update is lost");
    }

    #[test]
    fn races_where_it_was_alone() {
        lose_an_update_after(100_000);
    }

    #[test]
    fn fills_the_log_before_its_race() {
        lose_an_update_after(600_000);
    }

    #[test]
    fn races_at_its_end() {
        let (ended, barrier) = (AtomicU32::new(0), std::sync::Barrier::new(2));
        stress(|| {
            barrier.wait();
            let before = ended.load(SeqCst);
            ended.store(before + 1, SeqCst);
        });
        assert!(ended.load(SeqCst) == 2, "an end is lost");
    }
}

mod open {
    #[test]
    fn waits_for_a_signal() {
        let time = libc::timespec { tv_sec: 3, tv_nsec: 0 };
        assert_eq!(unsafe { libc::sigtimedwait(&std::mem::zeroed(), std::ptr::null_mut(), &time) }, -1);
    }

    #[test]
    fn sets_an_alarm() {
        assert_eq!(unsafe { libc::alarm(0) }, 0);
    }
}

mod draws {
    fn draw() {
        println!("drawn: {:x}", std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0));
        panic!();
    }

    #[test]
    fn first() {
        draw();
    }

    #[test]
    fn second() {
        draw();
    }
}
