// What `node/lab/src/film.rs` sends. Times are milliseconds since the start of the run.

export type Design = "crdt" | "original";
export type Run = { lesson: string; design: Design; seed: number; actions: string[] };
type Texts = Record<"id" | "title" | "story" | "exercise" | Design, string>;
export type Lesson = Texts & { code: string[]; seed: number; actions: string[] };

export type Changes<T> = [number, T][];
export type Kind = "gossip" | "handshake" | "hello" | "tree" | "transfer" | "cast" | "copy";
type Times = Record<"sent" | "arrives" | "ends", number>;
type Content = { kind: Kind; says: string; bytes: number; branch: [string, number] | null };
export type Packet = Times & Content & {
  from: string;
  to: string;
  /** The messages that the packet carries, as indices into `Film.posts`. */
  posts: number[];
  /** The index of the `drop` action that hit the packet. */
  dropped_by: number | null;
};
export type Post = { author: string; text: string; forged: boolean; acknowledged: number | null; facts: string[] };
type NodeState = "running" | "writing" | "copying" | "crashed" | "failed" | "off";
export type Host = { name: string; state: NodeState; fingerprint: string | null; earlier: number; posts: number[] };
export type Conditions = { cuts: string[]; clocks: number[]; gossip: boolean; "anti-entropy": boolean };
type Agreement = "agreed" | "in-flight" | "partitioned" | "diverged" | "nobody-runs";
export type Verdict = { agreement: Agreement } & Record<"lost" | "forged" | "misordered" | "violations", number>;

export type Film = {
  end: number;
  actions: Changes<string>;
  logged_before: number[];
  log: Changes<string>;
  posts: Post[];
  packets: Packet[];
  nodes: Changes<Host>[];
  conditions: Changes<Conditions>;
  verdicts: Changes<Verdict>;
  full_copy: number | null;
};

/** One moment of a film. */
export type Scene = { nodes: Host[]; packets: Packet[]; conditions: Conditions; verdict: Verdict };
export type Selection = { node?: string; packet?: Packet; post?: Post };
