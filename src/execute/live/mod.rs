//! Connects the driver to real hosts, etcd members, files and time.

mod backups;
mod certificates;
mod peers;

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use tonic::async_trait;

use crate::etcd::{Comparison, KeyDigest, PageMismatch, compare_members};
use crate::execute::StopSignal;
use crate::execute::availability::probe::{self, Watcher};
use crate::execute::availability::{Answers, Stalled};
use crate::execute::clock::SystemClock;
use crate::execute::driver::{RunRecords, drive};
use crate::execute::environment::{AvailabilityProbe, Events, JournalWriter, MemberHandle, Observer};
use crate::execute::prelude::*;
use crate::execute::world::{MemberWorld, World};
use crate::facts::inventory::{EtcdFacts, Observed};
use crate::journal::{Ending, Entry, Line};
use crate::observe::{QuickOptions, quick};
use crate::runtime::member_runtime;
use crate::state::{JournalFile, Run, StateError};

/// The user and host that execute the run, for the journal.
#[derive(Debug, Clone)]
pub struct Controller {
    pub who: String,
    pub host: String,
}

/// Executes a plan and returns its outcome.
pub async fn execute(
    plan: &Plan,
    world: &World,
    run: &Run,
    controller: &Controller,
    stop: StopSignal,
    events: &(dyn Fn(Event) + Send + Sync),
) -> Result<Ending, ExecuteError> {
    let environment = Environment {
        cluster: &world.cluster,
        knowledge: &world.knowledge,
        members: world.members.iter().map(|(name, member)| (name.clone(), handle(member))).collect(),
        release_dirs: &world.release_dirs,
        clock: &SystemClock,
        observer: world,
        backups: world,
        key_writes: world.key_writes.as_deref(),
        certificates: if world.authority.is_some() { Some(world) } else { None },
    };
    let started = Entry::RunStarted {
        run: run.id.clone(),
        cluster: plan.cluster.to_string(),
        plan: plan.digest(),
        who: controller.who.clone(),
        controller: controller.host.clone(),
        pid: std::process::id(),
    };
    let mut journal = run.journal()?;
    let mut watcher = Watcher::begin(plan, world);
    let records = RunRecords { id: &run.id, started, journal: &mut journal, watcher: &mut watcher, events };
    let ending = drive(plan, &environment, records, stop).await;
    if let Some((problem, file)) = journal.not_uploaded() {
        let file = file.display();
        let text =
            format!("the end of the journal is only in {file}, until the next run from here uploads it: {problem}");
        events(Event::Notice { text });
    }
    ending
}

fn handle(member: &MemberWorld) -> MemberHandle<'_> {
    MemberHandle {
        runtime: member_runtime(&member.host, &member.site),
        host: &member.host,
        client: &member.client,
        arch: &member.arch,
        site: &member.site,
        facts: member.facts.as_ref(),
        user: member.user.as_deref(),
        quiet: member.quiet.clone(),
    }
}

#[async_trait]
impl Observer for World {
    async fn observe(&self, options: &QuickOptions<'_>) -> Vec<(MemberName, Observed<EtcdFacts>)> {
        quick(&self.clients(), options).await
    }

    async fn compare_pages(
        &self,
        reference: &MemberName,
        others: &[&MemberName],
    ) -> Result<Comparison<KeyDigest, PageMismatch>, ExecuteError> {
        let mut clients = Vec::new();
        for name in others {
            clients.push(&self.member(name)?.client);
        }
        Ok(compare_members(&self.member(reference)?.client, &clients).await?)
    }

    async fn connect_as_peer(&self, from: &MemberName, url: &str) -> Result<(), String> {
        peers::connect(self, from, url).await.map_err(|error| error.advised().seen)
    }

    async fn check_locks(&self) -> Result<(), String> {
        self.locks.check().await
    }
}

impl JournalWriter for JournalFile {
    fn append(&mut self, entry: Entry) -> Result<Line, StateError> {
        JournalFile::append(self, entry)
    }
}

#[async_trait]
impl AvailabilityProbe for Watcher {
    fn turn_to(&self, step: StepId) {
        Watcher::enter_step(self, step);
    }

    fn end_step(&self, step: StepId) -> Option<Answers> {
        Watcher::end_step(self, step)
    }

    fn stalled(&self) -> Option<(Stalled, Duration, Duration)> {
        Watcher::stalled(self)
    }

    fn report<'e>(&self, events: Events<'e>) -> LocalBoxFuture<'e, Infallible> {
        Box::pin(self.reporter().report(events))
    }

    async fn end(&mut self, events: Events<'_>) -> probe::FinalStats {
        Watcher::end(self, events).await
    }
}
