// Generated from the declarations in Rust, where they are documented. Keys are hex, and sort as strings.
// To update it: INSTA_UPDATE=always cargo test --bin distchat web::

export interface Operations {
  "about": { takes: { room: string }; returns: About };
  "alerts": { takes: { room?: string | null }; returns: Alert[] };
  "begin-hosting": { takes: { room: string }; returns: null };
  "cancel-fetch": { takes: { room: string; key: string }; returns: null };
  "crash": { takes: { room: string }; returns: null };
  "delete-guest-lines": { takes: { author: string }; returns: null };
  "end-hosting": { takes: {}; returns: null };
  "fetch": { takes: { room: string; key: string }; returns: null };
  "guests": { takes: {}; returns: GuestList };
  "hosting": { takes: {}; returns: HostingStatus };
  "inbox": { takes: {}; returns: Waiting[] };
  "keep-held": { takes: { room: string }; returns: null };
  "lines": { takes: { room: string; before?: string | null; after?: string | null }; returns: Lines };
  "network": { takes: { room: string }; returns: Network };
  "partners": { takes: {}; returns: Partner[] };
  "phone": { takes: { code?: string | null }; returns: PhoneStatus };
  "phone-code": { takes: {}; returns: PhoneCode };
  "position": { takes: { room: string; up_to?: string | null }; returns: Position };
  "refresh": { takes: { room: string; keys: string[] }; returns: Line[] };
  "remove-guest": { takes: { author: string }; returns: null };
  "renew-code": { takes: {}; returns: null };
  "restart": { takes: { room: string }; returns: null };
  "search": { takes: { words: string }; returns: Found };
  "sign-out-phones": { takes: {}; returns: null };
  "submit": { takes: { room?: string | null; input: Input; token?: string | null; again?: boolean; answer?: string | null; partner?: string | null }; returns: Output };
}

export type About = { topic: string | null; members: Member[] };
export type Alert = { room: string | null; title: string; summary: string; text: string[]; answers: [string, string][]; is_new: boolean };
export type Delivery = "unknown" | "carried" | { stored: { on: number; of: number } };
export type Excerpt = { key: string; author: string; nick: string; ambiguous: boolean; time: number; text: string };
export type File = { name: string; size: number; type: string; caption: string; status: FileState };
export type FileState = { state: "remote" } | { state: "queued" } | { state: "waiting"; done: number } | { state: "fetching"; done: number; rate: number } | { state: "held" } | { state: "failed"; code: string; message: string };
export type Found = { hits: Hit[]; indexing: boolean };
export type GuestList = { room: string; url: string; qr: boolean[][]; guests: ListedGuest[] };
export type Hit = { room: string; line: Excerpt };
export type HostingChoice = { room: string; guests: number };
export type HostingStatus = { room: string | null; at_start: string | null; choices: HostingChoice[]; is_encrypted: boolean; notices: string[] };
export type Input = { line: string } | { post: Post };
export type Line = Excerpt & { action: boolean; deleted: boolean; edited: boolean; pinned: boolean; muted: boolean; delay: number | null; reply: Quote | null; file: File | null; reactions: Reactions[]; delivery: Delivery | null; settled: boolean };
export type Lines = { lines: Line[]; more: boolean };
export type ListedGuest = { author: string; name: string; online: boolean };
export type Member = { author: string; nick: string; ambiguous: boolean; online: boolean; guest: boolean };
export type Network = { peers: Peer[]; statistics: Statistics; messages: number; fingerprint: string; state: RoomState };
export type Output = { question: Question | null; gives_back: boolean; posted: string | null; entered: string | null; left: boolean; data: string[]; hits: Hit[]; notices: string[] };
export type Partner = { room: string; author: string };
export type Peer = { id: string; nick: string | null; address: string; state: PeerState };
export type PeerState = "elsewhere" | "equal" | "current" | "unconfirmed";
export type PhoneCode = { code: string; url: string; qr: boolean[][]; minutes: number };
export type PhoneStatus = { url: string | null; is_valid: boolean };
export type Position = { read: string | null; unread: number; mentions: number };
export type Post = { do: "say"; text: string } | { do: "act"; text: string } | { do: "reply"; to: string; text: string } | { do: "react"; to: string; emoji: string } | { do: "set-topic"; text: string } | { do: "set-nick"; nick: string } | { do: "edit"; to: string; text: string } | { do: "delete"; to: string } | { do: "pin"; to: string; pinned: boolean } | { do: "post-record"; kind: number; body: number[] };
export type Push = State & { push: "state" } | { push: "lines"; room: string; kind: RoomKind; added: Line[]; changed: Line[] } | { push: "reload"; room: string | null } | { push: "position"; room: string } | { push: "left"; room: string } | { push: "notice"; text: string } | { push: "inbox" } | { push: "named"; room: string; author: string; from: string };
export type Question = { title: string; text: string[]; answers: string[] };
export type Quote = { key: string; author: string | null; nick: string | null; text: string | null };
export type Reactions = { emoji: string; authors: string[] };
export type Room = { name: string; kind: RoomKind; peers: number; sync: SyncState; state: RoomState; nick: string | null };
export type RoomKind = "public" | "private" | "direct";
export type RoomState = "open" | "restarted" | "paused" | "failed" | "left";
export type State = { me: string; guest: boolean; hosts: boolean; rooms: Room[] };
export type Statistics = { by_gossip: number; by_anti_entropy: number; restarts: number };
export type SyncState = "alone" | "comparing" | { catching_up: { held: number; of: number } } | "in_sync";
export type Waiting = { room: string; author: string; label: string | null; moved: string | null; id: string | null; namesake: string | null };
