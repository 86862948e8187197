//! A caller that matches every public enum exhaustively, and builds every open struct by literal. It stops
//! compiling if one of them gains or loses a variant or a field. Such a change needs an upgrade step in the changelog.
#![allow(unused_variables, elided_lifetimes_in_paths, reason = "only the names of variants and fields matter")]

macro_rules! enums {
    ($($name:ident: $($variant:ident $(($($any:tt),+))? $({ $($field:ident),+ })?),+;)+) => {$(
        const _: fn($name) = |value| match value {
            $($name::$variant $(($($any),+))? $({ $($field),+ })? => {})+ };
    )+};
}

macro_rules! structs {
    ($($name:ident { $($field:ident),+ })+) => {$(
        const _: fn($name) -> $name = |value| $name { $($field: value.$field),+ };
    )+};
}

mod crdt {
    use distchat_crdt::*;

    enums! {
        CborError: Truncated, NotCanonical, UnexpectedType;
        Content: Text(_), Nick(_), Action(_), Reply { to, text }, Reaction { to, emoji }, Topic(_);
        DecodeError: Cbor(_), Fields(_), Version(_), Limit(_), PrevAndSeq, SeenOrder, TimeOfRef, Trailing(_);
        RoomNameError: Empty, TooLong(_), Forbidden { code, what };
    }

    structs! {
        Commit { messages, heads_added, heads_removed, claims_added, holes_filled, authors }
        Claim { key, author, vouched_seq }
        Snapshot { keys, heads, claims, authors, own }
        Key { time, id }
        Draft { room, seq, time, prev, seen, kind, body }
        Merge { commit, duplicates, unauthentic, unauthentic_bytes, foreign }
    }
}

mod crdt_bundle {
    use distchat_crdt::bundle::*;

    enums! {
        Part: Messages { room, messages }, End { room, messages };
    }

    structs! {
        Tally { intact, damaged, lost, messages, stated, newer }
    }
}

mod crdt_clock {
    use distchat_crdt::clock::*;

    structs! {
        Now { mono, wall_ms }
        Clock { stamp_ms, horizon, follow, follow_own, off_ms }
    }
}

mod crdt_index {
    use distchat_crdt::index::*;

    enums! {
        Part: Leaf(_), Inner { prefix, children };
    }
}

mod crdt_sync {
    use distchat_crdt::sync::*;

    enums! {
        Input: PeerUp(_), PeerDown(_), Asked { peer, ticket, request }, Answered { peer, id, response }, Frame { peer,
            ticket, bytes }, Say { ticket, said }, Import { ticket, messages }, Read { id, bodies }, Committed { through }, WatchReceipts { of }, Pause(_), Tick;
        Output: Ask { peer, id, request }, Answer { ticket, response }, Read { id, keys, max_bytes }, Verdict { ticket,
            verdict }, Commit { number, commit }, Said { ticket, messages, error }, Imported { ticket, imported, commit }, Stored { messages, from }, Publish { frame }, Entered { peer, author }, Synced { peer, received, sent,
            fingerprint }, Receipt { author, through }, Holds { author, keys }, Offence { peer, why };
        Verdict: Accept, Ignore, Reject;
        SyncState: Alone, Comparing, CatchingUp { held, of }, InSync;
        Request: Enter(_), Hello(_), Nodes(_), Fetch(_), Offer(_), Have(_);
        Response: Entered(_), Hello(_), Nodes(_), Page(_), Offered(_), Have(_), Refused(_);
        Refusal: Unknown, Denied, Busy, Malformed;
        RoomGreeting: Equal(_), Differs(_), Refused(_);
        Summary: Keys(_, _), Branch(_, _);
        Wanted: Key(_), Range(_);
        Filter: Except(_), Only(_);
    }

    structs! {
        Imported { new, known, unvouched, foreign, malformed }
        ReplicaConfig { me, handle, signer, seed, said }
        Enter { topic, handle, proof, author, signature }
        Entered { handle, proof, author, signature }
        Hello { clock, rooms }
        RoomHello { handle, upper, count, root }
        Greeting { clock, rooms }
        Difference { count, root, later, tail }
        Tail { messages, cuts }
        Nodes { handle, upper, nonce, items }
        Region { region, branch }
        Branch { prefix, children, hashes }
        Summaries { done, summaries }
        Fetch { handle, upper, nonce, items }
        Range { region, from, below, filter }
        Page { done, messages, cuts, lacks }
        Offer { handle, messages }
        Have { handle, keys }
    }
}

mod node {
    use distchat_node::*;

    enums! {
        RoomError: TooLong { len, max }, Empty, Nick(_), PageTooLong { bytes, max }, TooManyRooms { max }, Failed(_),
            Paused { room, why }, WrongReader { room, why }, Left(_), Crashed(_), NoReceipt, Closed, Clock, Store(_);
        SearchError: Empty, TooMany { max }, Stopped, Closed, Failed(_);
        Form: Text, Action, Reply(_);
        RoomState: Open, Restarted, Paused, Failed, Left;
        Event: Room { room, messages, fingerprint, state }, Message { room, message }, Named { room, author, from, nick }, Receipt { room, author, through }, Reacted { room, reaction }, Topic { room, topic }, Peer { peer_id,
            author, connected, address }, Synced { room, peer_id, received, sent, fingerprint }, ClockOff { offset_ms },
            Forked { room, author }, Lagged { missed }, Warning { code, message };
        ConnectError: Unsupported(_), Own(_), TooMany(_), Offline, Closed;
        Verified: Store { problems }, Progress { room, done, of }, Room(_);
        VerifyError: Closed, Interrupted, Store(_);
    }

    structs! {
        Config { profile, data_dir, run_dir, same_machine, memory, offline, nick, listen, connect, mdns, room_limit }
        Reaction { key, author, to, emoji }
        RoomTopic { key, author, text }
        Message { id, key, author, nick, nick_shared, seq, time, form, text, own, late, delay, future }
        RoomInfo { name, messages, peers, state, fingerprint, nick, sync, missing, horizon }
        Member { author, nick, nick_shared, online, own, forked, messages, missing }
        Receipt { on, of, said_before }
        FingerprintInfo { messages, fingerprint, missing }
        PeerInfo { peer_id, author, address, rooms, clock_offset_ms }
        StoredRoom { name, messages }
        SeenRoom { topic, name, peers }
        ExportPage { messages, next }
        Found { hits, indexing }
        Hit { room, message }
        Indexing { done, of }
        RoomReport { room, messages, fine, fingerprint, problems, untold }
        Problem { at, fault }
    }
}

mod node_inspect {
    use distchat_node::inspect::*;

    enums! {
        History: Absent, Sound, Unfinished, Damaged(_), Unusable(_);
    }
}

mod node_probe {
    use distchat_node::probe::*;

    enums! {
        Unmet: Refused, Silence, NoWay(_), Other(_), Mute, Failed(_);
        AskError: Unknown, Lost(_);
        Request: Who, Multicast(_, _), Dial(_, _, _);
        Via: Tcp, Udp;
        Answer: Who(_), Multicast(_), Dial(_), Refused(_);
        Outcome: Done, Closed, Silence, Failed(_);
        Refusal: Foreign, Often, Never;
    }

    structs! {
        Link { name, index, address, prefix }
        Met { peer, agent, family, versions, speaks, helps }
        Who { clock_ms, interface, mdns }
        Heard { interface, heard, deaf, mute, echo }
    }
}

mod node_restart {
    use distchat_node::restart::*;

    enums! {
        Decision: Restart(_), GiveUp;
    }
}
