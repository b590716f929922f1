//! The halves of a split WebSocket work from different tasks.
use crate::{listen, race};
use futures_util::{SinkExt, StreamExt};
use tokio::net::TcpStream;
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{Message, protocol::Role},
};

#[tokio::test]
async fn echoes_arrive_whole_and_in_order() {
    let (listener, address) = listen().await;
    tokio::spawn(async move {
        let (socket, _) = listener.accept().await.unwrap();
        let mut socket = WebSocketStream::from_raw_socket(socket, Role::Server, None).await;
        while let Some(Ok(message)) = socket.next().await {
            socket.send(message).await.unwrap();
        }
    });
    let socket = TcpStream::connect(address).await.unwrap();
    let (mut sink, mut stream) = WebSocketStream::from_raw_socket(socket, Role::Client, None).await.split();
    let send = async move {
        for text in ["one", "two"] {
            sink.send(Message::text(text)).await.unwrap();
        }
    };
    let receive = async move {
        for text in ["one", "two"] {
            assert_eq!(stream.next().await.unwrap().unwrap(), Message::text(text));
        }
    };
    race(send, receive).await;
}
