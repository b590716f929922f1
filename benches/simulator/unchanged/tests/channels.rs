#[tokio::test(flavor = "multi_thread")]
async fn channels() {
    include!("../../fan_out.rs")
}
