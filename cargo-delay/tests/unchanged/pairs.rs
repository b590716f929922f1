//! Tests that share something. Each passes alone. Those whose names begin with `disturbed` can fail beside another test of their module.

mod variable {
    use std::{env, thread, time::Duration};

    #[test]
    fn a_late_writer() {
        thread::sleep(Duration::from_millis(300));
        unsafe { env::set_var("PAIR_LEVEL", "2") };
        thread::sleep(Duration::from_millis(20));
        unsafe { env::remove_var("PAIR_LEVEL") };
    }

    #[test]
    fn disturbed_reader() {
        assert!(env::var_os("PAIR_LEVEL").is_none(), "the level is set");
    }

    #[test]
    fn disturbed_second_reader() {
        assert!(env::var_os("PAIR_LEVEL").is_none(), "the level is set again");
    }
}

mod registry {
    use std::sync::{Arc, LazyLock, Mutex};

    static PLUGINS: LazyLock<Arc<Mutex<Vec<u8>>>> = LazyLock::new(Arc::default);

    #[tokio::test]
    #[should_panic = "as intended"]
    async fn leaves_a_plugin() {
        PLUGINS.lock().unwrap().push(1);
        panic!("as intended");
    }

    #[tokio::test]
    async fn disturbed_count() {
        let plugins = Arc::clone(&PLUGINS);
        tokio::spawn(async {}).await.unwrap();
        assert_eq!(plugins.lock().unwrap().len(), 0);
    }
}

mod port {
    use std::net::TcpListener;

    #[test]
    fn listens_if_it_can() {
        let _listener = TcpListener::bind("127.0.0.1:50999");
    }

    #[test]
    fn disturbed_listener() -> std::io::Result<()> {
        TcpListener::bind("127.0.0.1:50999").map(drop)
    }
}

mod subscriber {
    use super::call_site::Recorder;
    use tracing::subscriber::set_global_default;

    #[test]
    fn is_set_if_possible() {
        _ = set_global_default(Recorder(Default::default()));
    }

    #[test]
    fn disturbed_installation() {
        set_global_default(Recorder(Default::default())).unwrap();
    }
}

mod file {
    use std::{env, fs, process};

    fn round_trip(text: &str) {
        let path = env::temp_dir().join(format!("scratch-{}", process::id()));
        fs::write(&path, text).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), text);
    }

    #[test]
    fn disturbed_one() {
        round_trip("one");
    }

    #[test]
    fn disturbed_two() {
        round_trip("two");
    }
}

mod directory {
    use std::{env, path::Path};

    #[test]
    fn visits_the_root() {
        let before = env::current_dir().unwrap();
        env::set_current_dir("/").unwrap();
        env::set_current_dir(before).unwrap();
    }

    #[test]
    fn disturbed_manifest() {
        assert!(Path::new("Cargo.toml").exists());
    }
}

mod descriptor {
    use std::{fs::File, os::fd::AsRawFd as _};

    #[test]
    fn opens() {
        File::open("/dev/zero").unwrap();
    }

    #[test]
    fn disturbed_close() {
        let number = File::open("/dev/null").unwrap().as_raw_fd();
        assert_eq!(unsafe { libc::fcntl(number, libc::F_GETFD) }, -1);
    }
}

mod call_site {
    use std::sync::{Arc, Mutex};
    use tracing::{Event, Metadata, span};

    pub struct Recorder(pub Arc<Mutex<u32>>);

    impl tracing::Subscriber for Recorder {
        fn enabled(&self, _: &Metadata<'_>) -> bool {
            true
        }
        fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
            span::Id::from_u64(1)
        }
        fn event(&self, _: &Event<'_>) {
            *self.0.lock().unwrap() += 1;
        }
        fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
        fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
        fn enter(&self, _: &span::Id) {}
        fn exit(&self, _: &span::Id) {}
    }

    pub fn work() {
        tracing::info!("works");
    }

    pub fn record_work() -> u32 {
        let events = Arc::default();
        tracing::subscriber::with_default(Recorder(Arc::clone(&events)), work);
        *events.lock().unwrap()
    }

    #[test]
    fn has_no_subscriber() {
        work();
    }

    #[test]
    fn disturbed_recording() {
        assert_eq!(record_work(), 1);
    }
}

mod sound {
    use std::{
        env,
        sync::{
            Mutex, OnceLock,
            atomic::{AtomicU32, Ordering::SeqCst},
        },
    };

    static LOCK: Mutex<()> = Mutex::new(());
    static IDS: AtomicU32 = AtomicU32::new(0);
    static NAME: OnceLock<&str> = OnceLock::new();

    async fn serve(mode: &str) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = tokio::spawn(async move { listener.accept().await.map(|_| IDS.fetch_add(1, SeqCst)) });
        let first = IDS.fetch_add(1, SeqCst);
        let _client = tokio::net::TcpStream::connect(address).await.unwrap();
        assert_ne!(server.await.unwrap().unwrap(), first);
        assert_eq!(*NAME.get_or_init(|| "shop"), "shop");
        let _guard = LOCK.lock().unwrap();
        unsafe { env::set_var("PAIR_MODE", mode) };
        assert_eq!(env::var("PAIR_MODE").unwrap(), mode);
    }

    #[tokio::test]
    async fn on_one_thread() {
        serve("one").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn on_several_threads() {
        serve("several").await;
    }
}

mod outside {
    use std::{env, process::Command};

    #[test]
    fn has_a_real_child() {
        unsafe { env::set_var("PAIR_CHILD", "1") };
        assert!(Command::new("true").status().unwrap().success());
    }

    #[test]
    fn reads() {
        assert!(env::var_os("PAIR_CHILD").is_none());
    }
}

mod late_child {
    use std::{env, process::Command};

    #[test]
    fn sets() {
        unsafe { env::set_var("PAIR_TOUCH", "1") };
    }

    #[test]
    fn has_a_real_child_only_in_a_pair() {
        if env::var_os("PAIR_TOUCH").is_some() {
            Command::new("false").status().unwrap();
            panic!("a pair has started a real child");
        }
    }
}

mod threads {
    use super::call_site::{record_work, work};
    use std::{env, thread};

    #[test]
    fn race_for_a_variable() {
        let round_trip = |value| {
            unsafe { env::set_var("PAIR_THREAD", value) };
            assert_eq!(env::var("PAIR_THREAD").unwrap(), value);
        };
        thread::scope(|scope| drop(["a", "b"].map(|value| scope.spawn(move || round_trip(value)))));
    }

    #[test]
    fn race_for_a_call_site() {
        let other = thread::spawn(work);
        assert_eq!(record_work(), 1);
        other.join().unwrap();
    }
}
