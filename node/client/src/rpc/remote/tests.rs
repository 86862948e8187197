//! A node that ends while its client still writes.

use distchat_node::{AuthorId, Code};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

use super::*;
use crate::rpc::socket::Socket;

fn post(text: String) -> RpcRequest {
    RpcRequest::new(
        OperationEffect::Once,
        &json!({"do": "post", "room": "general", "post": {"do": "say", "text": text}}),
    )
}

/// Gives the client a request. Returns where its answer will arrive.
fn order(remote: &Remote, request: RpcRequest) -> oneshot::Receiver<Result<String, Problem>> {
    let (reply, answer) = oneshot::channel();
    remote.requests.try_send(PendingRequest { request, reply }).unwrap();
    answer
}

/// Attaches to a node whose end of the connection is in the test's hands.
async fn attach_to_test() -> (Remote, Attached, BufReader<Stream>) {
    let directory = tempfile::tempdir().unwrap();
    let socket = Socket::listen(directory.path()).unwrap();
    let node = async {
        let mut stream = socket.accept().await.unwrap();
        let hello = Hello {
            page: false,
            distchat: VERSION,
            level: crate::rpc::wire::LEVEL,
            version: String::new(),
            front_end: FrontEnd::Command,
            pid: 1,
            author: AuthorId([1; 32]),
            profile: String::new(),
            directory: None,
            warnings: Vec::new(),
            state: NodeSummary::default(),
            options: None,
            stand_in: None,
        };
        stream.write_all((serde_json::to_string(&hello).unwrap() + "\n").as_bytes()).await.unwrap();
        BufReader::new(stream)
    };
    let (attached, stream) = tokio::join!(attach(directory.path().to_owned()), node);
    let (remote, attached) = attached.unwrap().unwrap();
    (remote, attached, stream)
}

/// Single-threaded, so that the client sees nothing of the node's end before that is complete.
#[tokio::test]
async fn last_answers_arrive_after_the_node_stops_reading() {
    const TAKEN_UP: u64 = 100;
    let (remote, attached, mut stream) = attach_to_test().await;
    let running = tokio::spawn(attached.run());

    let answers: Vec<_> = (0..TAKEN_UP).map(|n| order(&remote, post(n.to_string()))).collect();
    let mut last_words = String::new();
    for id in 0..TAKEN_UP {
        stream.read_line(&mut String::new()).await.unwrap();
        last_words += &(serde_json::to_string(&FromNode::Answer { id, answer: "done".into() }).unwrap() + "\n");
    }
    last_words += &(serde_json::to_string(&FromNode::Bye { bye: Some(TAKEN_UP - 1), daemon: false }).unwrap() + "\n");

    // These are too long to be written at once. So the client finds the connection closed before it has read all.
    let later: Vec<_> = (0..9).map(|n| post(n.to_string().repeat(10_000))).collect();
    let unanswered: Vec<_> = later.iter().map(|request| order(&remote, request.clone())).collect();
    assert_eq!(stream.get_ref().try_write(last_words.as_bytes()).unwrap(), last_words.len());
    drop(stream);

    let left = running.await.unwrap().expect("requests for the next node");
    for answer in answers {
        assert_eq!(answer.await.unwrap(), Ok(NO_RESULT.to_owned()));
    }
    assert!(left.unanswered.values().map(|order| &order.request).eq(&later), "what was not taken up can be repeated");
    drop(unanswered);
}

#[tokio::test]
async fn only_a_valid_bye_ends_the_connection_cleanly() {
    let (remote, attached, mut stream) = attach_to_test().await;
    let running = tokio::spawn(attached.run());
    let answer = order(&remote, post("once".to_owned()));
    stream.read_line(&mut String::new()).await.unwrap();
    for line in ["{}", r#"{"event":{"of":"another version"}}"#, "not json"] {
        stream.write_all(format!("{line}\n").as_bytes()).await.unwrap();
    }
    drop(stream);
    // Nobody knows whether the message was stored, so it must not be sent to the next node.
    assert_eq!(answer.await.unwrap().unwrap_err().code, Code::NodeGone);
    assert!(running.await.unwrap().expect("there is no other node").unanswered.is_empty());

    let parse = |line| serde_json::from_str::<FromNode>(line);
    assert!(matches!(parse(r#"{"bye":null}"#), Ok(FromNode::Bye { bye: None, .. })), "it took up nothing");
    assert!(matches!(parse(r#"{"bye":4}"#), Ok(FromNode::Bye { bye: Some(4), .. })));
}

#[tokio::test]
async fn unconfirmed_post_with_a_token_is_kept_for_the_next_node() {
    let mut fields = post("once".to_owned()).fields();
    fields["token"] = json!(distchat_node::PostToken::random());
    let post = RpcRequest::new(OperationEffect::Once, &fields);
    let (remote, attached, mut stream) = attach_to_test().await;
    let running = tokio::spawn(attached.run());
    let _answer = order(&remote, post.clone());
    stream.read_line(&mut String::new()).await.unwrap();
    drop(stream);

    let left = running.await.unwrap().unwrap();
    assert!(left.unanswered.values().map(|order| &order.request).eq([&post]));
}
