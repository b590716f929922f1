//! Sequential tests of axum, actix-web and SQLite, for `.ci/slow frameworks`. With `--race-requests`, each `racy_*` test is a `RISK`,
//! each `sound_*` test passes, and each `open_*` test is `OPEN`.
#![cfg(test)]

use actix_web::{App, HttpMessage, HttpResponse, middleware, test::TestRequest, test as actix, web};
use axum::{Router, body::Body, http::Request, routing::get};
use rusqlite::Connection;
use std::{
    cell::RefCell,
    convert::Infallible,
    sync::{Arc, Mutex},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::oneshot,
};

/// Has no await, so it only races on several threads.
fn redeem(is_used: &Mutex<bool>) -> &'static str {
    if *is_used.lock().unwrap() {
        return "used";
    }
    *is_used.lock().unwrap() = true;
    "redeemed"
}

fn vouchers(config: &mut web::ServiceConfig) {
    let handler = async |is_used: web::Data<Mutex<bool>>| redeem(&is_used);
    config.app_data(web::Data::new(Mutex::new(false))).route("/voucher", web::post().to(handler));
}

#[actix_web::test]
async fn racy_actix_behind_middleware() {
    let app = App::new().configure(vouchers).wrap(middleware::ErrorHandlers::new()).wrap(middleware::Logger::default());
    let request = TestRequest::post().uri("/voucher").to_request();
    assert_eq!(actix::call_and_read_body(&actix::init_service(app).await, request).await, "redeemed");
}

#[actix_web::test]
async fn open_actix_with_extensions() {
    let request = TestRequest::post().uri("/voucher").to_request();
    request.extensions_mut().insert(7);
    actix::call_service(&actix::init_service(App::new().configure(vouchers)).await, request).await;
}

/// The test looks at the state between its requests, so the second one is sent early.
#[actix_web::test]
async fn sound_actix_with_a_cell_and_a_local_task() {
    let (total, buffer) = (web::Data::new(Mutex::new(0_usize)), web::Data::new(RefCell::new(0)));
    let add = async |total: web::Data<Mutex<usize>>, buffer: web::Data<RefCell<i32>>, body: String| {
        actix_web::rt::spawn(async {}).await.unwrap();
        let _buffer = buffer.borrow_mut();
        *total.lock().unwrap() += body.len();
        HttpResponse::Created().finish()
    };
    let app = actix::init_service(App::new().app_data(total.clone()).app_data(buffer).route("/", web::put().to(add))).await;
    for (body, expected) in [("a", 1), ("bc", 3)] {
        assert_eq!(actix::call_service(&app, TestRequest::put().set_payload(body).to_request()).await.status(), 201);
        assert_eq!(*total.lock().unwrap(), expected);
    }
}

macro_rules! tower_test {
    ($name:ident, $extension:path) => {
        #[tokio::test]
        async fn $name() {
            use $extension;
            let is_used = Arc::new(Mutex::new(false));
            let service = tower::service_fn(move |_: Request<Body>| {
                std::future::ready(Ok::<_, Infallible>(axum::http::Response::new(Body::from(redeem(&is_used)))))
            });
            service.oneshot(Request::post("/coupon").body(Body::empty()).unwrap()).await.unwrap();
        }
    };
}

tower_test!(open_tower_service, tower::ServiceExt);
tower_test!(racy_tower_service, delay_testkit::ServiceExt);

/// The methods of this channel are always inlined, and reports must not show its lock.
type Commands = kanal::Sender<(&'static str, oneshot::Sender<bool>)>;

fn invitations() -> Connection {
    let connection = Connection::open_in_memory().unwrap();
    connection.execute_batch("CREATE TABLE invitations (code); INSERT INTO invitations VALUES ('SEKRET')").unwrap();
    connection
}

const CHECK: &str = "SELECT code FROM invitations WHERE code = 'SEKRET'";
const ACT: &str = "DELETE FROM invitations";

async fn finds_row(commands: &Commands, sql: &'static str) -> bool {
    let (sender, receiver) = oneshot::channel();
    commands.send((sql, sender)).unwrap();
    receiver.await.unwrap()
}

#[tokio::test]
async fn racy_sqlite_on_a_worker_thread() {
    let (connection, (commands, queue)): (_, (Commands, _)) = (invitations(), kanal::unbounded());
    std::thread::spawn(move || {
        for (sql, result) in queue {
            let exists = connection.prepare(sql).unwrap().exists([]).unwrap();
            _ = result.send(exists);
        }
    });
    let join = async move || (finds_row(&commands, CHECK).await && !finds_row(&commands, ACT).await).to_string();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    tokio::spawn(axum::serve(listener, Router::new().route("/join", get(join))).into_future());
    client.write_all(b"GET /join HTTP/1.0\r\n\r\n").await.unwrap();
    client.read_to_end(&mut Vec::new()).await.unwrap();
}

#[tokio::test]
async fn racy_sqlite_in_blocking_tasks() {
    use tower::ServiceExt;
    let connection = Arc::new(Mutex::new(invitations()));
    let run = move |sql| {
        let connection = Arc::clone(&connection);
        tokio::task::spawn_blocking(move || connection.lock().unwrap().prepare(sql).unwrap().exists([]).unwrap())
    };
    let enter = async move || (run(CHECK).await.unwrap() && !run(ACT).await.unwrap()).to_string();
    Router::new().route("/enter", get(enter)).oneshot(Request::get("/enter").body(Body::empty()).unwrap()).await.unwrap();
}
