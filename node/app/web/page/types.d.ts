// What the program sends. Keys are hex, and sort as strings.

export interface BareLine {
  key: string;
  author: string;
  nick: string;
  ambiguous: boolean;
  time: number;
  /** Empty if the line is deleted. */
  text: string;
  action: boolean;
  /** How many seconds late it has arrived. */
  delay: number | null;
}

export interface Line extends BareLine {
  edited: boolean;
  reactions: { emoji: string; authors: string[] }[];
  reply: { key: string; nick: string | null; text: string | null } | null;
  file: SharedFile | null;
}

export interface SharedFile {
  name: string;
  size: number;
  type: string;
  caption: string;
  status: { state: string; done?: number; rate?: number; code?: string; message?: string };
}

export interface Room {
  name: string;
  peers: number;
  sync: "alone" | "comparing" | "in_sync" | { catching_up: { held: number; of: number } };
  state: string;
  nick: string | null;
}

export interface Member {
  author: string;
  nick: string;
  ambiguous: boolean;
  online: boolean;
}

export interface Alert {
  /** Null if it is about the whole profile. */
  room: string | null;
  title: string;
  summary: string;
  text: string[];
  answers: { label: string; line: string }[];
  is_new: boolean;
}

export interface Draft {
  kind: "text" | "action" | "react" | "edit" | "delete";
  text?: string;
  to?: string;
}

export interface Network {
  peers: {
    id: string;
    nick: string | null;
    address: string;
    state: "equal" | "current" | "unconfirmed" | "elsewhere";
  }[];
  statistics: { by_gossip: number; by_anti_entropy: number; restarts: number };
  messages: number;
  fingerprint: string;
  state: string;
}

export interface State {
  push: "state";
  me: string;
  guest: boolean;
  hosts: boolean;
  rooms: Room[];
}

export interface NewLines {
  push: "lines";
  room: string;
  added: Line[];
  changed: Line[];
}

export type Push =
  | State
  | NewLines
  | { push: "reload"; room?: string }
  | { push: "named"; room: string; author: string; from: string }
  | { push: "notice"; text: string }
  | { push: "inbox" };

/** The answer to each call. */
export interface Answers {
  lines: { lines: Line[]; more: boolean };
  refresh: Line[];
  about: { topic: string | null; members: Member[] };
  post: string | null;
  fetch: null;
  cancel: null;
  receipts: { key: string; on: number; of: number; carried: boolean }[];
  unread: BareLine[];
  search: { hits: { room: string; line: BareLine }[]; indexing: boolean };
  command: { entered: string | null; data: string[]; notices: string[] };
  inbox: { room: string; author: string; label: string | null; moved?: string | null }[];
  alerts: Alert[];
  "keep-held": null;
  network: Network;
  guests: { room: string; url: string; qr: boolean[][]; guests: { author: string; name: string; online: boolean }[] };
  "remove-guest": null;
  "renew-code": null;
}
