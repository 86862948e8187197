//! How an operation is declared. Its parser, its dispatch and its typed stub follow from the declaration.

use std::fmt::Debug;

use futures::future::BoxFuture;
use serde::Serialize;
use serde_json::Value;

use super::problem::Problem;
use distchat_node::Code;

/// What an operation does to the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationEffect {
    /// Nothing. It can be repeated, and cancelled when its client has gone.
    Read,
    /// The operation can be repeated when nobody knows whether it was carried out. It is finished even if its client
    /// has gone, so this also suits a lookup that may update something on the way.
    Idempotent,
    /// The operation must not be repeated.
    Once,
}

/// Who may call an operation from the web page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PageAccess {
    Nobody,
    Owner,
    /// The owner, and guests if the argument `room` is their room.
    Guests,
}

/// A row of a table of operations, which a `Host` carries out.
#[derive(Debug)]
pub struct Operation<Host> {
    pub verb: &'static str,
    pub effect: OperationEffect,
    /// The name of the result on the socket, if there is a result.
    pub answer: Option<&'static str>,
    pub page: PageAccess,
    /// Reads the arguments from a request.
    pub parse: fn(&Value) -> serde_json::Result<Box<dyn Call<Host>>>,
    /// The declaration's source, from which the page's types are generated.
    pub signature: &'static str,
}

/// An operation with its arguments.
pub trait Call<Host>: Debug + Send {
    /// Returns the result as JSON.
    fn perform(self: Box<Self>, host: &Host) -> BoxFuture<'_, Result<String, Problem>>;
}

impl<Host> Operation<Host> {
    pub fn find(tables: &[&'static [Self]], verb: &str) -> Option<&'static Self> {
        tables.iter().copied().flatten().find(|operation| operation.verb == verb)
    }

    pub fn call(&self, request: &Value) -> Result<Box<dyn Call<Host>>, Problem> {
        (self.parse)(request).map_err(Problem::invalid_request)
    }
}

/// Returns the verb of a request.
pub fn verb_of(request: &Value) -> &str {
    request.get("do").and_then(Value::as_str).unwrap_or_default()
}

pub fn encode(result: &impl Serialize) -> Result<String, Problem> {
    serde_json::to_string(result)
        .map_err(|error| Problem::new(Code::Crashed, format!("cannot encode a result: {error}")))
}

/// Declares the table `OPERATIONS` of a module.
///
/// ```text
/// operations! {
///     impl ClientSession, with stubs;
///
///     /// What it does.
///     #[operation("on-disks", Read, answer = "receipt", page = Owner)]
///     fn on_disks(&self, room: RoomName, key: Key, #[serde(default)] others: usize) -> Receipt {
///         Ok(self.room(room)?.on_disks(key, others).await?)
///     }
/// }
/// ```
///
/// The attribute has the verb and the [`OperationEffect`]. `answer` names the result on the socket, and defaults to the verb.
/// `page` is the [`PageAccess`], and defaults to `Nobody`.
///
/// Each function becomes an async method of the host, whose result is a `Result` with a [`Problem`]. `with stubs` adds
/// the same method to [`super::Client`], and to [`super::Room`] if the first argument is `room`.
///
/// The futures are boxed. Otherwise, to prove that a caller is `Send`, the compiler would walk through all of the node's code
/// behind each call.
#[macro_export]
macro_rules! operations {
    (
        impl $host:ident, $stubs:ident stubs;
        $(
            $(#[doc = $doc:literal])*
            #[operation($verb:literal, $effect:ident $(, answer = $answer:literal)? $(, page = $page:ident)?)]
            fn $name:ident(&$this:ident $(, $(#[$serde:meta])? $argument:ident: $type:ty)* $(,)?) $(-> $result:ty)? $body:block
        )+
    ) => {
        pub(super) const OPERATIONS: &[$crate::rpc::Operation<$host>] = &[$(
            $crate::rpc::Operation {
                verb: $verb,
                effect: $crate::rpc::OperationEffect::$effect,
                answer: operations!(@answer [$($answer)? $verb] $($result)?),
                page: operations!(@page $($page)? Nobody),
                parse: |request| Ok(Box::new(<$name as serde::Deserialize>::deserialize(request)?)),
                signature: stringify!(fn $name($($(#[$serde])? $argument: $type),*) $(-> $result)?),
            }
        ),+];
        $(
            #[derive(Debug, serde::Serialize, serde::Deserialize)]
            #[allow(non_camel_case_types, reason = "the arguments of the function with this name")]
            struct $name { $($(#[$serde])? $argument: $type),* }

            impl $crate::rpc::Call<$host> for $name {
                fn perform(self: Box<Self>, host: &$host) -> futures::future::BoxFuture<'_, Result<String, Problem>> {
                    Box::pin(async move { $crate::rpc::encode(&host.$name($(self.$argument),*).await?) })
                }
            }

            impl $host {
                $(#[doc = $doc])*
                #[allow(clippy::too_many_arguments, reason = "they are the named fields of a request")]
                pub fn $name(&$this $(, $argument: $type)*) -> operations!(@future $($result)?) {
                    Box::pin(async move $body)
                }
            }

            operations!(@stubs $stubs $verb $effect [$($doc)*] $name($($argument: $type),*) [$($argument)*] $($result)?);
        )+
    };
    // The rules with `@` are helpers. An optional value is passed before its default, and the first of them is taken.
    // An operation without a result type has no name for its answer.
    (@answer [$($names:literal)+]) => { None };
    (@answer [$name:literal $($default:literal)?] $result:ty) => { Some($name) };
    (@page $page:ident $($default:ident)?) => { $crate::rpc::PageAccess::$page };
    (@future) => { operations!(@future ()) };
    (@future $result:ty) => { futures::future::BoxFuture<'_, Result<$result, Problem>> };
    (@stubs without $($declaration:tt)*) => {};
    (
        @stubs with $verb:literal $effect:ident [$($doc:literal)*]
        $name:ident($($argument:ident: $type:ty),*) $names:tt $($result:ty)?
    ) => {
        impl $crate::rpc::Client {
            $(#[doc = $doc])*
            pub fn $name(&self $(, $argument: $type)*) -> operations!(@future $($result)?) {
                Box::pin(async move {
                    match self.local_session() {
                        Some(session) => session.$name($($argument),*).await,
                        None => self.call($verb, $crate::rpc::OperationEffect::$effect, $name { $($argument),* }).await,
                    }
                })
            }
        }
        operations!(@room_stub $names [$($doc)*] $name($($argument: $type),*) $($result)?);
    };
    // The names of the arguments come a second time, in brackets, to test whether the first is literally `room`.
    (
        @room_stub [room $($others:ident)*] [$($doc:literal)*]
        $name:ident($room:ident: $room_type:ty $(, $argument:ident: $type:ty)*) $($result:ty)?
    ) => {
        impl $crate::rpc::Room {
            $(#[doc = $doc])*
            pub fn $name(&self $(, $argument: $type)*) -> operations!(@future $($result)?) {
                self.client().$name(self.name().clone().into() $(, $argument)*)
            }
        }
    };
    (@room_stub $($declaration:tt)*) => {};
}
pub use operations;
