//! What a page hears while the program ends.

use std::net::{SocketAddr, TcpStream};

use distchat_client::rpc::{Client, FrontEnd};
use distchat_node::Node;
use serde_json::Value;
use tokio::task::spawn_blocking;
use tungstenite::WebSocket;
use tungstenite::client::IntoClientRequest;

use crate::{Server, WebOptions};

fn connect(address: SocketAddr, token: &str) -> WebSocket<TcpStream> {
    let mut request = format!("ws://{address}/socket").into_client_request().unwrap();
    request.headers_mut().insert("authorization", format!("Bearer {token}").parse().unwrap());
    let stream = TcpStream::connect(address).unwrap();
    let (socket, _response) = tungstenite::client(request, stream).unwrap();
    socket
}

/// Returns the number of rooms in the next state that is pushed, or `None` at the end of the connection.
fn next_room_count(socket: &mut WebSocket<TcpStream>) -> Option<usize> {
    loop {
        let message = socket.read().ok()?;
        let push: Value = serde_json::from_slice(&message.into_data()).unwrap();
        if push["push"] == "state" {
            return Some(push["rooms"].as_array().unwrap().len());
        }
    }
}

#[tokio::test]
async fn page_keeps_its_rooms_while_the_node_shuts_down() {
    let config = Node::builder().memory(true).offline(true);
    let node = Client::start(config, FrontEnd::Command).await.unwrap();
    node.open_room(&"lobby".parse().unwrap()).await.unwrap();
    let options = WebOptions {
        port: Some(0),
        keeps_last_port: false,
        public_url: None,
        guests: None,
        guest_listen: None,
        guest_public_url: None,
        service: None,
        download_dir: None,
        names_rooms: false,
    };
    let server = Server::bind(node.clone(), options).await.unwrap();
    let address = server.owner.address;
    let token = server.web.saved.read(|saved| saved.token.expose().to_owned());

    let connecting = spawn_blocking(move || {
        let mut socket = connect(address, &token);
        assert_eq!(next_room_count(&mut socket), Some(1));
        socket
    });
    let serving = Box::pin(server.run(node.events().await));
    let mut socket = tokio::select! {
        ended = serving => panic!("the server has ended: {ended:?}"),
        socket = connecting => socket.unwrap(),
    };
    node.shutdown().await;

    let listening = spawn_blocking(move || {
        while let Some(count) = next_room_count(&mut socket) {
            assert_eq!(count, 1);
        }
    });
    listening.await.unwrap();
}
