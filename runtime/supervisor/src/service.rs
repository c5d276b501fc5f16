//! A process group that serves applications until a stop signal arrives, and can switch to another program meanwhile.

use crate::directory::write_atomically;
use crate::gateway::{Gateway, Launch};
use crate::members::request::Inbox;
use crate::request::SwitchRequest;
use crate::{IoContext, Migration, MigrationReport, POLL_INTERVAL, ProcessGroup, Progress, Result, StreamChanges};

/// A running service. Call [`Service::stop`] on every path, so that durable processes write their snapshots.
pub struct Service<'a> {
    group: ProcessGroup<'a>,
    gateway: Option<Gateway>,
    /// Receives the requests of `member` commands, if there is a data directory.
    inbox: Option<Inbox>,
    /// Whether its gateway may serve beyond loopback without a secret.
    pub(crate) without_tls: bool,
}

impl<'a> Service<'a> {
    /// Wraps a running group.
    pub fn new(group: ProcessGroup<'a>) -> Self {
        Service { group, gateway: None, inbox: None, without_tls: false }
    }

    /// Opens the service to applications. With an `http` address, starts the executable `gateway` there and returns its URL.
    ///
    /// The gateway has a single thread unless `threads` is given. An address beyond loopback needs `SUKI_PROXY_SECRET`.
    pub fn open(&mut self, http: Option<&str>, gateway: &str, threads: Option<u32>) -> Result<Option<String>> {
        self.publish_plan()?;
        let dir = &self.group.context.dir;
        self.inbox = dir.is_durable().then(|| Inbox::open(&dir.data())).transpose()?;
        crate::addresses::publish(dir)?;
        let Some(address) = http else { return Ok(None) };
        let executable = self.group.context.dir.executable(gateway);
        let launch = Launch { executable, threads, without_tls: self.without_tls };
        let (gateway, url) = Gateway::start(address, &launch, &mut self.group)?;
        self.gateway = Some(gateway);
        Ok(Some(url))
    }

    /// Copies the plan file of a Rust program to the address directory, where applications read it.
    fn publish_plan(&self) -> Result<()> {
        let Some((own, published)) = self.group.context.dir.published_plan(self.group.manifest()) else {
            return Ok(());
        };
        std::fs::read(own).and_then(|plan| write_atomically(&published, plan)).context("write", &published)
    }

    /// Sleeps for one poll interval, restarts whatever has crashed, and changes members as requested.
    ///
    /// Returns false once a stop signal has arrived.
    pub fn supervise(&mut self) -> Result<bool> {
        let context = self.group.context;
        std::thread::sleep(POLL_INTERVAL);
        let restarted = self.group.restart_crashed();
        if context.stop.received().is_some() {
            return Ok(false);
        }
        restarted?;
        self.gateway.iter_mut().try_for_each(|gateway| gateway.restart_if_crashed(context))?;
        self.group.maintain_members();
        self.inbox.iter().for_each(|inbox| inbox.serve(|request| self.group.respond(request)));
        Ok(true)
    }

    /// Returns whether the service can continue after a failed [`Service::switch`].
    pub fn is_complete(&self) -> bool {
        self.group.is_complete()
    }

    /// Switches to the requested program, stopping as few processes at a time as possible. `gateway` names its gateway executable.
    ///
    /// The report has rows only if all processes were stopped together. The requester has checked the other cases with a dry run.
    pub fn switch(&mut self, request: &SwitchRequest, gateway: &str) -> Result<MigrationReport> {
        let (SwitchRequest { bin, manifest, text, gateway_threads, changes }, context) = (request, self.group.context);
        self.group.check_responsive()?;
        let names = crate::executables(manifest, self.gateway.as_ref().map(|_| gateway.into()));
        context.dir.install_next(bin, &names)?;
        let (migration, can_roll) = (Migration { manifest, context }, self.group.can_roll(manifest));
        let order = if !changes.is_empty() {
            Err("streams are dropped or renamed".into())
        } else if migration.needs_full_stop(&context.dir.data()) {
            Err("the new code cannot run beside the old".into())
        } else if can_roll {
            Ok(None)
        } else {
            self.group.switch_order(manifest).map(Some)
        };
        let how = match &order {
            Ok(_) => "one fault domain at a time".to_string(),
            Err(why) => format!("all processes at once, because {why}"),
        };
        context.report(Progress::Note(&format!("switching {how}")));
        let mut report = MigrationReport::new(&manifest.program, false);
        match &order {
            Ok(None) => self.group.roll(manifest)?,
            Ok(Some(order)) => self.group.switch(order, migration)?,
            Err(_) => report = self.switch_all(migration, changes)?,
        }
        if report.is_possible() {
            // The request for a Rust program may have no text.
            if !text.is_empty() {
                crate::store_plan(&context.dir.data(), text)?;
            }
            self.group.store_manifest()?;
            self.publish_plan()?;
            // After a rolling restart the messages are unchanged. Otherwise an old gateway works only through root processes.
            if let Some(running) = self.gateway.as_mut().filter(|_| order != Ok(None)) {
                let executable = context.dir.executable(gateway);
                let launch = Launch { executable, threads: *gateway_threads, without_tls: self.without_tls };
                running.replace(Some(&launch), &mut self.group)?;
            }
            report.how = Some(how);
        }
        Ok(report)
    }

    /// Stops everything, migrates the state, and starts the new processes. If the migration fails, the old ones resume.
    fn switch_all(&mut self, migration: Migration<'_>, changes: &StreamChanges) -> Result<MigrationReport> {
        self.gateway.iter_mut().for_each(Gateway::stop);
        self.group.withdraw();
        self.group.pause();
        let report = migration.migrate_in_place(&migration.context.dir.data(), changes);
        let new = report.as_ref().is_ok_and(MigrationReport::is_possible).then_some(migration.manifest);
        self.group.resume(new)?;
        if let (Some(gateway), None) = (&mut self.gateway, new) {
            gateway.replace(None, &mut self.group)?;
        }
        report
    }

    /// Stops the gateway, withdraws the addresses, and stops the processes like [`ProcessGroup::stop`].
    pub fn stop(self) -> Result<()> {
        let Service { group, gateway, inbox, .. } = self;
        drop(inbox);
        if let Some(mut gateway) = gateway {
            gateway.stop();
        }
        group.withdraw();
        if let Some((_, published)) = group.context.dir.published_plan(group.manifest()) {
            let _ = std::fs::remove_file(published);
        }
        group.stop()
    }
}
