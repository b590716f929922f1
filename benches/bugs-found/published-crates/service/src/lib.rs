//! A counter served by axum, with one right and several wrong ways to increment it.
use axum::{
    Router,
    extract::State,
    http::StatusCode,
    routing::{get, post},
};
use std::sync::Arc;

type AsyncCounter = State<Arc<tokio::sync::Mutex<u64>>>;
type StdCounter = State<Arc<std::sync::Mutex<u64>>>;

/// Serves a counter behind a tokio mutex.
pub fn with_tokio_mutex() -> Router {
    Router::new()
        .route("/", get(read).put(write))
        .route("/increment", post(increment))
        .route("/racy-increment", post(racy_increment))
        .with_state(Arc::default())
}

/// Serves a counter behind a std mutex.
pub fn with_std_mutex() -> Router {
    Router::new()
        .route("/", get(read_std))
        .route("/racy-increment", post(racy_increment_std))
        .with_state(Arc::default())
}

async fn read(counter: AsyncCounter) -> String {
    counter.lock().await.to_string()
}

async fn write(counter: AsyncCounter, body: String) -> Result<(), StatusCode> {
    *counter.lock().await = body.parse().map_err(|_| StatusCode::BAD_REQUEST)?;
    Ok(())
}

async fn increment(counter: AsyncCounter) {
    *counter.lock().await += 1;
}

async fn racy_increment(counter: AsyncCounter) {
    let value = *counter.lock().await;
    *counter.lock().await = value + 1;
}

async fn read_std(counter: StdCounter) -> String {
    counter.lock().unwrap().to_string()
}

async fn racy_increment_std(counter: StdCounter) {
    let value = *counter.lock().unwrap();
    *counter.lock().unwrap() = value + 1;
}
