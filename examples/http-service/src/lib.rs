//! Sells tickets for concerts. Two customers can get the last seat, because `buy` does not lock the concert's row.

use axum::{
    Router,
    extract::{Path, State},
    http::StatusCode,
    routing::{get, post},
};
use sqlx::PgPool;

pub fn app(pool: PgPool) -> Router {
    Router::new()
        .route("/concerts/{id}", get(free_seats))
        .route("/concerts/{id}/tickets/{customer}", post(buy))
        .with_state(pool)
}

async fn free_seats(State(pool): State<PgPool>, Path(id): Path<i32>) -> Result<String, StatusCode> {
    let query = sqlx::query_scalar("SELECT seats FROM concerts WHERE id = $1").bind(id);
    let seats: i32 = query.fetch_one(&pool).await.map_err(status)?;
    Ok(seats.to_string())
}

async fn buy(State(pool): State<PgPool>, Path((id, customer)): Path<(i32, String)>) -> Result<StatusCode, StatusCode> {
    let mut transaction = pool.begin().await.map_err(status)?;
    let check = sqlx::query_scalar("SELECT seats > 0 FROM concerts WHERE id = $1").bind(id);
    if !check.fetch_one(&mut *transaction).await.map_err(status)? {
        return Err(StatusCode::CONFLICT);
    }
    let take_seat = sqlx::query("UPDATE concerts SET seats = seats - 1 WHERE id = $1").bind(id);
    take_seat.execute(&mut *transaction).await.map_err(status)?;
    let issue = sqlx::query("INSERT INTO tickets VALUES ($1, $2)").bind(id).bind(customer);
    issue.execute(&mut *transaction).await.map_err(status)?;
    transaction.commit().await.map_err(status)?;
    Ok(StatusCode::CREATED)
}

fn status(error: sqlx::Error) -> StatusCode {
    if matches!(error, sqlx::Error::RowNotFound) { StatusCode::NOT_FOUND } else { StatusCode::INTERNAL_SERVER_ERROR }
}
