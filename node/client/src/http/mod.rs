//! What the HTTP servers of the page, the webhooks and the metrics share.

pub mod credential;
pub mod listener;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};

use crate::rpc::Problem;

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = match &*self.code {
            "unauthorized" => StatusCode::UNAUTHORIZED,
            "forbidden" => StatusCode::FORBIDDEN,
            "no-such-file" | "file-not-here" | "room-not-open" => StatusCode::NOT_FOUND,
            "position-unchecked" => StatusCode::CONFLICT,
            "file-too-large" => StatusCode::PAYLOAD_TOO_LARGE,
            "rate-limit" | "too-many-guests" | "too-many-pages" | "too-many-uploads" => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::BAD_REQUEST,
        };
        (status, self.message).into_response()
    }
}
