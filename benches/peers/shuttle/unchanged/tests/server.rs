//! Two requests at once to an axum server.

use axum::{Router, extract::State, http::StatusCode, routing::post};
use std::sync::Arc;
use tokio::{net::TcpListener, sync::Mutex};

async fn take_seat(State(seats): State<Arc<Mutex<u32>>>) -> StatusCode {
    let mut seats = seats.lock().await;
    seats.checked_sub(1).map_or(StatusCode::CONFLICT, |left| {
        *seats = left;
        StatusCode::OK
    })
}

#[tokio::test]
async fn server() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/seat", listener.local_addr().unwrap());
    let routes = Router::new().route("/seat", post(take_seat)).with_state(Arc::new(Mutex::new(1)));
    tokio::spawn(axum::serve(listener, routes).into_future());
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let (first, second) = tokio::try_join!(client.post(&url).send(), client.post(&url).send()).unwrap();
    assert_ne!(first.status(), second.status());
}
