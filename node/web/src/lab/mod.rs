//! Serves the lab's page on loopback. It holds nobody's data and keeps no state, so it needs no login, and a link to a run
//! works on any lab.

use std::net::Ipv4Addr;
use std::sync::{Arc, LazyLock};

use axum::body::{Body, to_bytes};
use axum::extract::State;
use axum::http::{HeaderMap, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Router, middleware};
use distchat_client::base::http::listener::Listener;
use distchat_client::features::files::blocking;
use distchat_client::rpc::Problem;
use distchat_lab::film;
use distchat_lab::script::{self, Script};
use serde_json::Value;
use tokio::sync::Semaphore;

use super::access;
use super::assets::LAB_ASSETS;
use super::remote::ports::ANY_PORT;
use distchat_node::Code;

const DEFAULT_PORT: u16 = 7662;
/// How many runs are computed at once.
const MAX_RUNS: usize = 2;

pub struct LabServer {
    listener: Listener,
    /// Why the port is not the usual one.
    pub notice: Option<String>,
}

impl LabServer {
    /// A given port is used or fails. If the default is taken, any other will do.
    pub async fn bind(port: Option<u16>) -> Result<Self, Problem> {
        // Compresses the assets now, so that no request blocks on that.
        blocking(|| Ok(LazyLock::force(&LAB_ASSETS))).await?;
        let wanted = port.unwrap_or(DEFAULT_PORT);
        let bind = |port: u16| Listener::bind((Ipv4Addr::LOCALHOST, port).into());
        let failed =
            |error| Problem::new(Code::Listen, format!("cannot listen on port {wanted}: {error}; --port sets another"));
        match bind(wanted) {
            Ok(listener) => Ok(Self { listener, notice: None }),
            Err(error) if port.is_some() => Err(failed(error)),
            Err(error) => {
                let notice =
                    Some(format!("port {wanted} cannot be used ({error}), so this time the lab is on another"));
                Ok(Self { listener: bind(ANY_PORT).map_err(failed)?, notice })
            }
        }
    }

    pub fn url(&self) -> String {
        format!("http://{}/", self.listener.address)
    }

    /// Serves for ever.
    pub async fn run(self) {
        let router = Router::new()
            .route("/lessons", get(|| async { json(&film::lessons()) }))
            .route("/run", post(run))
            .fallback(get(|uri: Uri, request: HeaderMap| async move { LAB_ASSETS.serve(&uri, &request) }))
            .layer(middleware::from_fn(access::guard_loopback))
            .with_state(Arc::new(Semaphore::new(MAX_RUNS)));
        self.listener.serve(router, access::max_connections()).await;
    }
}

async fn run(State(turns): State<Arc<Semaphore>>, body: Body) -> Result<Response, Problem> {
    let refused = |why: String| Problem::new(Code::BadRun, why);
    let body = to_bytes(body, script::MAX_BYTES).await.map_err(|_| refused(script::too_long()))?;
    let text = str::from_utf8(&body).map_err(|_| refused("a run is text in UTF-8".to_owned()))?;
    let script = Script::parse(text).map_err(refused)?;
    let turn = turns.acquire_owned().await;
    blocking(move || {
        // The work keeps its turn even if the browser goes away.
        let _turn = turn;
        film::of(&script).map(|film| json(&film)).map_err(refused)
    })
    .await
}

fn json(value: &Value) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], value.to_string()).into_response()
}
