//! tonic serves its health service over HTTP/2, on hyper and h2.
use crate::{listen, race, soon};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::transport::{Channel, Server, server::TcpIncoming};
use tonic_health::{
    ServingStatus,
    pb::{HealthCheckRequest, health_check_response, health_client::HealthClient},
    server::{HealthReporter, health_reporter},
};

async fn serve(stop: CancellationToken) -> (HealthReporter, HealthClient<Channel>, JoinHandle<()>) {
    let (listener, address) = listen().await;
    let (reporter, service) = health_reporter();
    let server = tokio::spawn(async {
        let incoming = TcpIncoming::from(listener);
        Server::builder().serve_with_incoming_shutdown(service, incoming, stop.cancelled_owned()).await.unwrap();
    });
    let channel = Channel::from_shared(format!("http://{address}")).unwrap().connect().await.unwrap();
    (reporter, HealthClient::new(channel), server)
}

#[tokio::test]
async fn a_watcher_sees_the_latest_status() {
    let (reporter, mut client, _server) = serve(CancellationToken::new()).await;
    let watch = async move {
        let mut updates = client.watch(HealthCheckRequest::default()).await.unwrap().into_inner();
        while updates.message().await.unwrap().unwrap().status() != health_check_response::ServingStatus::NotServing {}
    };
    race(watch, async move { reporter.set_service_status("", ServingStatus::NotServing).await }).await;
}

#[tokio::test]
async fn a_call_and_a_graceful_shutdown_both_end() {
    let stop = CancellationToken::new();
    let (_reporter, mut client, server) = serve(stop.clone()).await;
    soon(client.check(HealthCheckRequest::default())).await.unwrap();
    // The server may refuse this call.
    let call = async move { drop(client.check(HealthCheckRequest::default()).await) };
    race(call, async move { stop.cancel() }).await;
    soon(server).await.unwrap();
}
