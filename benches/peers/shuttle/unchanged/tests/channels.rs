//! Three tasks and three channels.

#[path = "../../fan_out.rs"]
mod fan_out;

#[tokio::test(flavor = "multi_thread")]
async fn channels() {
    fan_out::fan_out().await;
}
