//! Prometheus's text format, and a listener that serves nothing else.

use std::fmt::Write;
use std::net::SocketAddr;

use axum::{Router, routing::get};
use distchat_client::base::http::listener::Listener;
use distchat_client::rpc::Problem;
use serde::Serialize;
use serde_json::json;

use super::access;
use distchat_node::Code;

/// The text of an answer. A *family* is Prometheus's term for the samples of one metric.
#[derive(Default)]
pub struct Families {
    pub(super) text: String,
}

impl Families {
    /// Adds a family. Each sample has its labels, with their braces.
    pub(super) fn add(&mut self, name: &str, kind: &str, samples: Vec<(String, u64)>) {
        // Writing to a string cannot fail.
        let _ = writeln!(self.text, "# TYPE distchat_{name} {kind}");
        for (labels, value) in samples {
            let _ = writeln!(self.text, "distchat_{name}{labels} {value}");
        }
    }

    /// Adds each field of a struct: as a counter, unless it is among `gauges`.
    pub fn add_fields(&mut self, prefix: &str, fields: &impl Serialize, gauges: &[&str]) {
        for (name, value) in json!(fields).as_object().into_iter().flatten() {
            let samples = vec![(String::new(), value.as_u64().unwrap_or(0))];
            if gauges.contains(&name.as_str()) {
                self.add(&format!("{prefix}{name}"), "gauge", samples);
            } else {
                self.add(&format!("{prefix}{name}_total"), "counter", samples);
            }
        }
    }
}

/// Serves `/metrics` to anybody.
pub struct Exporter(Listener);

impl Exporter {
    pub fn bind(address: SocketAddr) -> Result<Self, Problem> {
        let failed = |error| Problem::new(Code::Listen, format!("cannot serve metrics on {address}: {error}"));
        Listener::bind(address).map(Self).map_err(failed)
    }

    pub fn url(&self) -> String {
        format!("http://{}/metrics", self.0.address)
    }

    /// Serves for ever.
    pub async fn serve(self, measure: impl Fn() -> Families + Clone + Send + Sync + 'static) {
        let router = Router::new().route("/metrics", get(move || std::future::ready(measure().text)));
        self.0.serve(router, access::max_connections()).await;
    }
}
