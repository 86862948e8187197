//! Starting a node, and the tasks that watch its network and its disk.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use distchat_crdt::{Signer, Zip215};
use futures::future::BoxFuture;
use tokio::{
    sync::mpsc,
    sync::watch,
    task::{JoinError, JoinHandle},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use super::{
    Builder, Node, NodeParts, Tasks,
    account::AccountDriver,
    account_file::AccountFile,
    arrivals::ArrivalReader,
    builder::{DEFAULT_PROFILE, default_run_dir},
    devices::Devices,
    disk,
    error::{StartError, StartErrorKind},
    homes::{self, HomeNetworks},
    inbox::Inbox,
    migrate::state::StateMigration,
    observer::Observer,
    opening::{Launcher, Opener, Periods, Turns},
    private::Private,
    profile::Profile,
    registry::OpenRooms,
    rooms::stored::StoredRooms,
    services::Services,
    state::UserState,
    supervisor::Supervisor,
    teams::{TeamDriver, Teams},
    wiring::Wiring,
};
use crate::{
    account::{homes::PublicRooms, plan, rooms::RoomEntry},
    files::{self, Catalog},
    model::error::Code,
    model::{
        home::HomeGuard,
        limits::MAX_NICK,
        post::check_nick,
        state::StoredState,
        update::{EventHub, Subscription, Update},
    },
    net::{self, AddressBook, DEFAULT_PORT, Gate, HallRules, Interests, NetConfig, NetEvent, presence::ReceivedSigns},
    room::{ChangedRooms, RoomContext, Wakes, presence},
    store::{self, PeriodStores, Store},
    util::{poller::Poller, saved::Saved, sorted_map::SortedMap, time::now_ms},
};

/// How many network events, requests for files, frames of presence, and orders to the supervisor may wait.
const QUEUE_CAPACITY: usize = 256;

/// For how long a node keeps the updates since its start, for [`Node::subscribe_from_start`].
const BACKLOG_LIFETIME: Duration = Duration::from_secs(10);

impl Node {
    /// Like [`Node::subscribe`], but begins with what people have done since the node began to start. This needs
    /// [`Builder::backlog`]. If any of that is no longer kept, an [`Update::Warning`] with the code `lagged` says so.
    pub fn subscribe_from_start(&self) -> Subscription<Update> {
        self.inner.shared.events.subscribe_from_start()
    }

    /// Lets the parts finish what the last run has left, and starts their tasks.
    async fn start_parts(&self, defer_rooms: bool, backlog: bool) {
        let inner = &self.inner;
        let shared = &inner.shared;
        let services = &inner.services;
        // From here on, rooms can reach the node's parts.
        shared.overlay.get_or_init(|| Arc::<NodeParts>::downgrade(inner));
        // Even the shortest command erases what has expired. If that fails, `Periods::run` tries again and tells users.
        inner.periods.follow_clock().await.ok();
        // The tasks go on if the caller drops its `Node`. This clone keeps the profile locked for them.
        services.hold(self.clone());
        services.supervise("eraser of rooms that forget", &inner.periods, Periods::run);
        inner.homes.start(services);
        Box::pin(inner.team_driver.recover()).await;
        Box::pin(inner.driver.start(services, defer_rooms)).await;
        inner.private.start_conversations(services);
        inner.devices.start(services).await;
        inner.team_driver.start(services);
        // This comes last, so the caller has several round trips of time to subscribe before mail arrives.
        inner.private.relays.start();
        if backlog {
            services.supervise("timer of the backlog", &shared.events, |events| async move {
                tokio::time::sleep(BACKLOG_LIFETIME).await;
                events.drop_backlog();
            });
        }
    }
}

/// An `async fn` is compiled in the crate that awaits it. Without the box, each program would compile all of the node's tasks.
#[inline(never)]
pub(super) fn start(builder: Builder) -> BoxFuture<'static, Result<Node, StartError>> {
    Box::pin(assemble(builder))
}

async fn assemble(builder: Builder) -> Result<Node, StartError> {
    let Builder { defer_rooms, defer_joins, conversations, backlog, home_guard, .. } = builder;
    let file_settings = files::FileSettings { quota: builder.file_quota, fetch_up_to: builder.fetch_files_up_to };
    if let Some(nick) = &builder.nick {
        check_nick(nick)?;
    }

    // Open the profile.
    let memory = builder.memory;
    let name = builder.profile.clone();
    let data_dir = builder.data_dir.clone();
    let opened =
        tokio::task::spawn_blocking(move || open(memory, &name, data_dir, file_settings.quota, conversations)).await;
    let OpenedProfile {
        profile,
        store,
        period_stores,
        book,
        public_rooms,
        account,
        state,
        state_migration,
        catalog,
        mut warnings,
    } = opened.map_err(|_| StartErrorKind::Thread)??;
    let default_nick = account.read().devices.default_nick(nick_of_profile(&builder.profile));
    if let Some(migration) = state_migration {
        let warning = migration.apply(&state, &store, account.me(), default_nick.as_deref()).await;
        warnings.extend(warning);
    }
    fill_in_state(&state, builder.nick, &account);

    // Start the network.
    let (file_requests, file_request_receiver) = mpsc::channel(QUEUE_CAPACITY);
    let (presence_signs, presence_receiver) = mpsc::channel(QUEUE_CAPACITY);
    let (device_requests, device_request_receiver) = mpsc::channel(QUEUE_CAPACITY);
    let (greetings, greeting_receiver) = mpsc::channel(QUEUE_CAPACITY);
    let events = Arc::new(EventHub::new());
    if backlog {
        events.begin_backlog();
    }
    let verifier = Arc::new(Zip215::new(rand::random()));
    // A history that cannot be read is reported when a room is opened, which also reads its retirements.
    let retirements = account.retirements().clone();
    retirements.take_in(&store.retirements(None).await.unwrap_or_default(), &*verifier);

    let run_dir = if builder.same_machine { Some(builder.run_dir.unwrap_or_else(default_run_dir)) } else { None };
    let poller = Poller::default();
    let net_config = NetConfig {
        listen: builder.listen,
        ports: preferred_ports(&builder.profile, &book),
        book: book.clone(),
        connect: builder.connect,
        mdns: builder.mdns,
        hall_rules: hall_rules_of_test().unwrap_or_default(),
        interests: Interests::of(account.me()),
        run_dir,
        files: Some(file_requests),
        presence: Some(presence_signs),
        devices: Some(device_requests),
        teams: Some(greetings),
        // The reception tells peers this node's author, and learns theirs. Conversations need that, and so does the
        // home guard, which admits known authors.
        has_reception: conversations || home_guard != HomeGuard::Off,
        gate: Some(Gate::new(home_guard != HomeGuard::Off, account.clearances().clone())),
        poller: poller.clone(),
    };
    let (net_events, net_event_receiver) = mpsc::channel(QUEUE_CAPACITY);
    let stop_network = CancellationToken::new();
    let started = if builder.offline {
        Ok(net::offline(book.clone(), stop_network.clone()))
    } else {
        net::start(net_config, net_events, stop_network.clone()).await
    };
    let (network, network_task) = match started {
        Ok(started) => started,
        Err(error) => {
            store.close().await;
            return Err(error.into());
        }
    };

    // Gather what all rooms share.
    let shared = Arc::new(RoomContext {
        store,
        periods: Arc::new(period_stores),
        network,
        events,
        signer: profile.key().clone(),
        verifier,
        epoch: Instant::now(),
        wakes: Wakes::default().into(),
        clock_warnings: Mutex::default(),
        proven: Mutex::new(SortedMap::new()),
        state,
        default_nick,
        room_limit: builder.room_limit,
        pins: Arc::default(),
        own_peers: Arc::default(),
        retirements,
        account: account.changes(),
        plan: Default::default(),
        observed: Arc::default(),
        mail: Arc::default(),
        relay_work: Arc::default(),
        conversation_commits: watch::Sender::default(),
        gap_work: Default::default(),
        watches_receipts: Default::default(),
        arrived: Arc::default(),
        changed_people: Arc::default(),
        changed_files: ChangedRooms::default(),
        presence: presence::Presence::default(),
        overlay: Default::default(),
    });

    // Start the tasks that run until the shutdown.
    let stop = CancellationToken::new();
    let (starts, start_receiver) = mpsc::channel(QUEUE_CAPACITY);
    let (restarts, restart_receiver) = mpsc::channel(QUEUE_CAPACITY);
    let rooms = OpenRooms::new(shared.clone(), restarts);
    let supervisor = Supervisor::new(shared.clone()).run(start_receiver, restart_receiver, stop.clone());
    let watcher = watch_network(network_task, net_event_receiver, shared.clone(), rooms.clone(), stop_network.clone());
    let tasks = Tasks {
        supervisor: tokio::spawn(supervisor),
        network: tokio::spawn(watcher),
        disk: tokio::spawn(watch_disk(shared.clone(), rooms.clone(), poller, stop.clone())),
        presence: tokio::spawn(tell_presence(shared.clone(), presence_receiver, rooms.clone(), stop.clone())),
        saver: tokio::spawn(save(shared.clone(), book.clone(), public_rooms.clone(), stop_network.clone())),
    };

    // Build the parts, each from those before it.
    let account = Arc::new(account);
    let wiring = Wiring {
        stored: Arc::new(StoredRooms::new(&shared, account.clone())),
        observer: Arc::new(Observer::new(&shared, account.clone(), rooms.clone())),
        state: Arc::new(UserState::new(shared.state.clone(), shared.events.clone(), stop.clone())),
        public_rooms,
        files: files::FileService::start(shared.clone(), file_settings, catalog, file_request_receiver),
        turns: Turns::default(),
        services: Services::new(shared.events.clone()),
        team_news: Arc::default(),
        is_in_memory: profile.dir().is_none(),
        directory: profile.dir().map(ToOwned::to_owned),
        defer_joins,
        shared,
        account,
        rooms,
        stop,
    };
    let launcher = Arc::new(Launcher::new(&wiring, starts));
    let periods = Arc::new(Periods::new(&wiring, launcher.clone()));
    let opener = Arc::new(Opener::new(&wiring, launcher, periods.clone()));
    let homes = Arc::new(HomeNetworks::new(&wiring));
    let driver = Arc::new(AccountDriver::new(&wiring, &opener, &periods));
    let private = Private::new(&wiring, &driver, builder.envelopes);
    let team_driver = Arc::new(TeamDriver::new(&wiring, greeting_receiver, &driver.upkeep, &private.relays));
    let teams = Teams::new(&wiring, &team_driver, &driver, &private.relays, &periods);
    let devices = Devices::new(&wiring, device_request_receiver, &driver, &private, &team_driver);
    let inbox = Inbox::new(&wiring);
    let arrivals = Arc::new(ArrivalReader::new(&wiring));
    let inner = Arc::new(NodeParts {
        profile: profile.name().to_owned(),
        directory: profile.dir().map(Path::to_owned),
        author: profile.key().author(),
        warnings: [profile.warnings(), &warnings].concat(),
        locked: Mutex::new(Some(profile)),
        shared: wiring.shared,
        book,
        account: wiring.account,
        rooms: wiring.rooms,
        stored: wiring.stored,
        observer: wiring.observer,
        state: wiring.state,
        files: wiring.files,
        turns: wiring.turns,
        periods,
        opener,
        homes,
        driver,
        private,
        team_driver,
        teams,
        devices,
        inbox,
        arrivals,
        services: wiring.services,
        stop: wiring.stop,
        stop_network,
        tasks: Mutex::new(Some(tasks)),
        ended: CancellationToken::new(),
    });
    let node = Node { inner };
    Box::pin(node.start_parts(defer_rooms, backlog)).await;
    Ok(node)
}

/// Sets the fields of the state that follow from the configuration and the account.
fn fill_in_state(state: &Saved<StoredState>, nick: Option<String>, account: &AccountFile) {
    state.edit(|stored| {
        stored.configured_nick = nick.map(|nick| nick.trim().to_owned());
        let rooms = &account.read().rooms;
        let own_room_alias = rooms.notes_alias(account.me()).map(|alias| alias.name());
        // The state has this alias only if it is not the usual `dm/me`, which an older release may have given to a
        // contact.
        stored.state.notes = own_room_alias.filter(|alias| !alias.is_notes());
        stored.state.past = rooms.iter().filter(|room| is_past(room)).map(|room| room.alias.name()).collect();
        // Each start derives these fields again, so nothing needs saving.
        false
    });
}

/// Returns the ports to try, in order. The default profile returns to the default port once that is free again. Other
/// profiles keep the port that they had.
fn preferred_ports(profile: &str, book: &AddressBook) -> Vec<u16> {
    let mut ports = Vec::new();
    if profile == DEFAULT_PROFILE {
        ports.push(DEFAULT_PORT);
    }
    ports.extend(book.port());
    ports.push(DEFAULT_PORT);
    ports
}

fn nick_of_profile(profile: &str) -> Option<String> {
    if profile == DEFAULT_PROFILE {
        return None;
    }
    Some(profile.chars().take(MAX_NICK).collect())
}

/// Whether an earlier room is no longer listed for the user. That of a team is hidden at once, and any other once the
/// move is no longer recent.
fn is_past(room: &RoomEntry) -> bool {
    let Some(departure) = room.departure() else { return false };
    room.alias.team().is_some() || !plan::is_recent(departure, now_ms())
}

/// What a profile holds, and warnings about it.
struct OpenedProfile {
    profile: Profile,
    store: Store,
    period_stores: PeriodStores,
    book: AddressBook,
    public_rooms: Saved<PublicRooms>,
    account: AccountFile,
    state: Saved<StoredState>,
    state_migration: Option<StateMigration>,
    catalog: Catalog,
    warnings: Vec<String>,
}

/// Opens the profile and its history, in the order that [`super::migrate`] needs. This blocks.
fn open(
    memory: bool,
    name: &str,
    data_dir: Option<PathBuf>,
    file_quota: u64,
    conversations: bool,
) -> Result<OpenedProfile, StartError> {
    let profile = if memory { Profile::in_memory(name)? } else { Profile::open(data_dir.as_deref(), name)? };
    let period_stores = PeriodStores::load(profile.dir(), profile.key().author())?;
    let (store, mut warnings) = match profile.history() {
        Some(path) => store::open(&path, profile.key().author())?,
        None => (Store::open(None)?, Vec::new()),
    };
    let account = AccountFile::load(&profile, conversations, &mut warnings)?;
    let (book, addresses_lost) = AddressBook::load(profile.dir());
    let (public_rooms, homes_lost) = homes::load(profile.dir());
    let (state, state_lost) = super::state::load(profile.dir());
    let state_version = state.read().version;
    let state_migration = match profile.dir() {
        Some(directory) => StateMigration::read(directory, state_version)?,
        None => None,
    };
    let (catalog, unlisted) = Catalog::load(profile.dir(), file_quota);
    warnings.extend([addresses_lost, homes_lost, state_lost].into_iter().flatten().chain(unlisted));
    Ok(OpenedProfile {
        profile,
        store,
        period_stores,
        book,
        public_rooms,
        account,
        state,
        state_migration,
        catalog,
        warnings,
    })
}

/// Saves the profile's state until `stop`. If that fails, users get a warning.
async fn save(
    shared: Arc<RoomContext>,
    addresses: AddressBook,
    public_rooms: Saved<PublicRooms>,
    stop: CancellationToken,
) {
    let events = &shared.events;
    let warn = |code: Code, content: &'static str| {
        move |why| {
            let message = format!("{content} cannot be remembered in {why}");
            events.emit(Update::Warning { code, message });
        }
    };
    tokio::join!(
        addresses.saved.save(&stop, warn(Code::AddressesUnsaved, "addresses")),
        public_rooms.save(&stop, warn(Code::HomesUnsaved, "trusted networks")),
        shared.state.save(&stop, warn(Code::StateUnsaved, "name, joined rooms, reading positions and mutes")),
    );
}

/// Tells peers and users who is typing, and which guests are online, until `stop`.
async fn tell_presence(
    shared: Arc<RoomContext>,
    presence_signs: mpsc::Receiver<ReceivedSigns>,
    rooms: OpenRooms,
    stop: CancellationToken,
) {
    let slot_of = |handle| rooms.registry().iter().find(|slot| slot.handle() == handle).cloned();
    stop.run_until_cancelled(presence::run(&shared, presence_signs, slot_of)).await;
}

/// Reports network events to users. If the network's task ends by itself, it reports this, too, and the rooms go on
/// without a network.
async fn watch_network(
    mut task: JoinHandle<()>,
    mut events: mpsc::Receiver<NetEvent>,
    shared: Arc<RoomContext>,
    rooms: OpenRooms,
    stop: CancellationToken,
) {
    loop {
        let event = tokio::select! {
            Some(event) = events.recv() => event,
            ended = &mut task => {
                if !stop.is_cancelled() {
                    warn_network_stopped(&shared.events, ended);
                    stop.cancelled().await;
                }
                return;
            }
        };
        match event {
            NetEvent::Connected { peer, address } => {
                shared.events.emit(Update::Peer { peer_id: peer, author: None, connected: true, address });
            }
            NetEvent::Disconnected { peer, address } => {
                let author = shared.forget_proof(&peer);
                for slot in rooms.slots() {
                    slot.peer_gone(&peer);
                }
                shared.events.emit(Update::Peer { peer_id: peer, author, connected: false, address });
            }
            NetEvent::Reached { address } => shared.events.emit(Update::Reached { address }),
            NetEvent::Warning { code, message } => shared.events.emit(Update::Warning { code, message }),
        }
    }
}

fn warn_network_stopped(events: &EventHub, ended: Result<(), JoinError>) {
    let why = match ended {
        Ok(()) => "it ended by itself".to_owned(),
        Err(error) => error.to_string(),
    };
    let message = format!("the network has stopped ({why}): messages stay on this computer until you restart distchat");
    events.emit(Update::Warning { code: Code::NetworkStopped, message });
}

/// Watches the disk. Whenever it works again, lets the sleeping rooms go on; those that are awake see it themselves.
async fn watch_disk(shared: Arc<RoomContext>, rooms: OpenRooms, poller: Poller, stop: CancellationToken) {
    let mut disk_error = shared.store.disk_error();
    let resume = async {
        while disk_error.changed().await.is_ok() {
            let disk_works = disk_error.borrow_and_update().is_none();
            if disk_works {
                for slot in rooms.slots() {
                    slot.note_disk_recovered(&shared.events);
                }
            }
        }
    };
    tokio::select! {
        () = disk::watch(shared.clone(), stop) => {}
        () = disk::watch_for_replacement(&shared, &poller) => {}
        () = resume => {}
    }
}

/// Tests make a hall of a few hosts, with `DISTCHAT_TEST_HALL=HOSTS,DIALS`.
fn hall_rules_of_test() -> Option<HallRules> {
    let text = std::env::var("DISTCHAT_TEST_HALL").ok()?;
    let (hosts, dials) = text.split_once(',')?;
    Some(HallRules { max_office_hosts: hosts.parse().ok()?, dials_per_room: dials.parse().ok()? })
}
