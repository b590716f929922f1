//! Names and places of tests: raw identifiers, macros, rstest, modules.

use delay::{delay_test, flip};

#[delay_test]
async fn r#match() {
    flip().await;
}

#[delay_test]
async fn r#not_a_keyword() {
    flip().await;
}

#[delay_test]
async fn größe() {
    flip().await;
}

macro_rules! tests {
    ($($name:ident: $delays:literal, $explorer:expr, $body:block)*) => {
        $(#[delay_test(max_delays = $delays, explorer = $explorer)]
        async fn $name() $body)*
    };
}

tests! {
    by_a_macro: 3, "rtc", { flip().await; }
    by_a_macro_again: 4, "rr", { flip().await; }
}

/// The crate under another name.
pub(crate) mod facade {
    pub(crate) use delay::*;
}

macro_rules! with_a_path {
    ($name:ident) => {
        #[delay_test(crate = $crate::names::facade, explorer = "rr")]
        async fn $name() -> Result<(), u8> {
            flip().await;
            Ok(())
        }
    };
}

with_a_path!(by_a_macro_with_a_crate);

mod cases {
    use delay::flip;
    use rstest::{fixture, rstest};

    #[fixture]
    fn three() -> u32 {
        3
    }

    #[rstest]
    #[case(1)]
    #[case::named(2)]
    #[delay::test(explorer = "rtc", max_delays = 2)]
    async fn a_table(#[case] n: u32, #[values(10, 20)] m: u32) {
        flip().await;
        assert!(n < m);
    }

    #[rstest]
    #[delay::test]
    async fn a_fixture(three: u32) -> Result<(), String> {
        flip().await;
        if three == 3 { Ok(()) } else { Err("three".to_owned()) }
    }

    #[delay::test(max_delays = 1)]
    #[rstest]
    #[case(1)]
    #[ignore = "it would fail"]
    #[case(2)]
    async fn above_rstest(#[case] n: u32) {
        flip().await;
        assert_eq!(n, 1);
    }

    #[rstest]
    #[test_attr(delay::delay_test(max_delays = 1))]
    #[case(1)]
    async fn as_test_attr(#[case] n: u32) {
        flip().await;
        assert_eq!(n, 1);
    }
}
