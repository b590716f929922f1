//! Nodes that are binaries, and nodes in the test's process that exit, panic and share a library's thread.

use std::{
    env, fs,
    process::{self, Command},
    sync::atomic::{AtomicU32, Ordering::SeqCst},
    thread,
    time::Duration,
};
use tokio::{
    delay::{Fault, Node, end_faults, explore_from_here, faults, limit_outages},
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    time::{sleep, timeout},
};

const SERVER: &str = env!("CARGO_BIN_EXE_server");
const SECOND: Duration = Duration::from_secs(1);

async fn ask(port: u16) -> Option<u8> {
    let call = async {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
        stream.write_u8(0).await?;
        stream.read_u8().await
    };
    timeout(SECOND, call).await.ok()?.ok()
}

async fn serve(port: u16) {
    let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
    loop {
        let mut stream = listener.accept().await.unwrap().0;
        futures_timer::Delay::new(SECOND / 100).await;
        _ = async { stream.read_u8().await.and(stream.write_u8(1).await) }.await;
    }
}

async fn crash_once(port: u16) {
    faults(Fault::Crash, 1);
    limit_outages(SECOND, Duration::ZERO);
    ask(port).await;
    end_faults();
    sleep(SECOND).await;
}

async fn crash_binary(mode: &'static str) {
    Node::share_loopback();
    Node::start("a", move || {
        // tokio itself waits for a child whose handle was dropped. That must not count as the test reading the exit status.
        drop(tokio::process::Command::new(SERVER).args(["7001", mode]).spawn().unwrap());
        async {}
    });
    crash_once(7001).await;
}

mod right {
    use super::*;

    #[tokio::test]
    async fn a_restarted_binary_has_fresh_statics() {
        Node::share_loopback();
        let node = Node::start("a", || {
            Command::new(SERVER).arg("7001").spawn().unwrap();
            async {}
        });
        sleep(SECOND).await;
        assert_eq!([ask(7001).await, ask(7001).await], [Some(1), Some(2)]);
        node.restart();
        sleep(SECOND).await;
        assert_eq!(ask(7001).await, Some(1));
    }

    #[tokio::test]
    async fn the_test_reads_a_status() {
        Node::share_loopback();
        Node::start("a", || async {
            let status = tokio::process::Command::new(SERVER).args(["7001", "exit"]).status().await;
            assert_eq!(status.unwrap().code(), Some(3));
        });
        crash_once(7001).await;
    }

    #[tokio::test]
    async fn exit_ends_one_node() {
        static STARTS: AtomicU32 = AtomicU32::new(0);
        Node::share_loopback();
        let [first, _] = [7001, 7002].map(|port| {
            Node::start(&port.to_string(), move || async move {
                STARTS.fetch_add(1, SeqCst);
                tokio::spawn(serve(port));
                sleep(SECOND).await;
                process::exit(0);
            })
        });
        sleep(2 * SECOND).await;
        assert_eq!((ask(7001).await, ask(7002).await, STARTS.load(SeqCst)), (None, None, 2));
        first.restart();
        assert_eq!(ask(7001).await, Some(1));
    }

    #[tokio::test]
    async fn panics_that_are_caught_or_joined() {
        Node::start("a", || async {
            thread::spawn(|| panic!("joined")).join().unwrap_err();
            thread::spawn(|| _ = std::panic::catch_unwind(|| panic!("caught")));
        });
        sleep(SECOND).await;
    }

    #[tokio::test]
    async fn a_timer_thread_outlives_the_node_that_started_it() {
        Node::share_loopback();
        let first = Node::start("a", || serve(7001));
        assert_eq!(ask(7001).await, Some(1));
        first.restart();
        Node::start("b", || serve(7002));
        assert_eq!([ask(7001).await, ask(7002).await], [Some(1); 2]);
    }

    #[tokio::test]
    async fn a_crash_keeps_the_set_up_and_the_files_of_others() {
        let path = |name| env::temp_dir().join(name);
        let start = |name| {
            Node::start(name, move || {
                if fs::create_dir(path(name)).is_ok() {
                    fs::create_dir_all(path("shared").join(name)).unwrap();
                }
                async {}
            })
        };
        let first = start("first");
        explore_from_here();
        fs::remove_dir_all(path("shared")).unwrap();
        let (second, _) = (start("second"), start("third"));
        first.restart();
        second.restart();
        assert!(!path("shared/first").exists() && path("shared/third").exists());
    }

    #[tokio::test]
    async fn the_tests_own_read_has_no_timeout() {
        Node::share_loopback();
        Node::start("a", || serve(7001));
        faults(Fault::Crash, 1);
        if let Ok(mut stream) = TcpStream::connect("127.0.0.1:7001").await {
            _ = stream.write_u8(0).await;
            _ = stream.read_u8().await;
        }
    }

    #[tokio::test]
    async fn two_nodes_write_one_file() {
        for name in ["a", "b"] {
            Node::start(name, move || async move { fs::write(env::temp_dir().join("state"), name).unwrap() });
        }
    }
}

mod wrong {
    use super::*;

    #[tokio::test]
    async fn a_binary_exits() {
        crash_binary("exit").await;
    }

    #[tokio::test]
    async fn a_thread_of_a_binary_panics() {
        crash_binary("panic").await;
    }

    #[tokio::test]
    async fn a_node_exits() {
        Node::start("quitter", || async { process::exit(1) });
    }

    #[tokio::test]
    async fn a_data_directory_is_lost() {
        Node::share_loopback();
        Node::start("a", || {
            static STARTS: AtomicU32 = AtomicU32::new(0);
            let is_new = fs::create_dir(env::temp_dir().join("data")).is_ok();
            assert_eq!(is_new, STARTS.fetch_add(1, SeqCst) == 0, "the directory is gone");
            serve(7001)
        });
        crash_once(7001).await;
    }

    /// The test has no `Node`, and the connection between the servers is older than the call of `faults`.
    #[tokio::test]
    async fn a_partition_separates_two_children() {
        for words in [&["7001"][..], &["7002", "proxy"]] {
            Command::new(SERVER).args(words).spawn().unwrap();
            sleep(SECOND).await;
        }
        faults(Fault::Partition, 1);
        assert_ne!(ask(7002).await, Some(0), "the proxy has lost its peer");
    }
}

/// The deadline comes after more steps than the end-to-end test allows.
#[tokio::test]
async fn beside_a_ticker() {
    Node::share_loopback();
    Node::start("busy", || async {
        if fs::create_dir(env::temp_dir().join("started")).is_ok() {
            return serve(7001).await;
        }
        loop {
            sleep(SECOND / 1000).await;
        }
    });
    crash_once(7001).await;
    let recover = async {
        while ask(7001).await.is_none() {
            sleep(SECOND).await;
        }
    };
    timeout(60 * SECOND, recover).await.expect("the server recovers");
}

/// No subscriber or logger is installed. The second start logs two events that no passing execution has.
#[tokio::test]
async fn with_logs() {
    static STARTS: AtomicU32 = AtomicU32::new(0);
    Node::share_loopback();
    Node::start("a", || {
        tracing::info!(port = 7001, "starting");
        if STARTS.fetch_add(1, SeqCst) > 0 {
            tracing::warn!(token = "SEKRET", "the state is gone");
            log::info!("asking peers for {}", "SEKRET");
            tracing::debug!("a detail");
            tokio::delay::observe("starts", 2);
        }
        serve(7001)
    });
    crash_once(7001).await;
    assert_eq!(STARTS.load(SeqCst), 1);
}

/// The `Sleep` only guards against a hang, and the log lines before the assertion are disabled.
#[tokio::test]
async fn logs_after_a_guard() {
    use std::{future::poll_fn, pin::pin, task::Poll, time::Duration};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || std::io::Write::write_all(&mut listener.accept()?.0, b"!"));
    let mut guard = pin!(tokio::time::sleep(Duration::from_secs(1)));
    let mut work = pin!(async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
        tokio::io::AsyncReadExt::read_u8(&mut stream).await.is_ok()
    });
    let is_answered = poll_fn(|cx| match work.as_mut().poll(cx) {
        Poll::Pending => guard.as_mut().poll(cx).map(|()| false),
        ready => ready,
    })
    .await;
    log::trace!("answered");
    tracing::trace!("answered");
    assert!(is_answered);
}
