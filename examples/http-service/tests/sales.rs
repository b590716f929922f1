//! Two customers want the last seat. Under `cargo test` the second one comes too late to race.

use axum::{
    Router,
    body::Body,
    http::{Request, StatusCode},
};
use sqlx::PgPool;
use tower::ServiceExt;

async fn send(app: &Router, method: &str, path: &str) -> StatusCode {
    let request = Request::builder().method(method).uri(path).body(Body::empty()).unwrap();
    app.clone().oneshot(request).await.unwrap().status()
}

#[sqlx::test]
async fn the_last_seat_is_sold_once(pool: PgPool) {
    sqlx::query("INSERT INTO concerts VALUES (1, 1)").execute(&pool).await.unwrap();
    let app = tickets::app(pool);
    let alice = send(&app, "POST", "/concerts/1/tickets/alice");
    let bob = async {
        for _ in 0..3 {
            assert_eq!(send(&app, "GET", "/concerts/1").await, StatusCode::OK);
        }
        send(&app, "POST", "/concerts/1/tickets/bob").await
    };
    let answers = <[_; 2]>::from(tokio::join!(alice, bob));
    assert!(answers.contains(&StatusCode::CREATED) && answers.contains(&StatusCode::CONFLICT), "{answers:?}");
}

/// This test is sequential. `--race-requests` sells two seats, and then races two copies of its request for the last one.
#[sqlx::test]
async fn a_seat_is_sold(pool: PgPool) {
    sqlx::query("INSERT INTO concerts VALUES (1, 3)").execute(&pool).await.unwrap();
    let app = tickets::app(pool);
    assert_eq!(send(&app, "POST", "/concerts/1/tickets/carol").await, StatusCode::CREATED);
}
