//! Serving pushes: commands, then a pack into quarantine, then checks, then one
//! commit, then the report.

mod bases;
mod check;
mod judge;
mod lent;
mod made;
mod pipe;
mod repair;
mod stream;
mod voice;

use std::path::PathBuf;
use std::sync::Arc;

use bytes::BytesMut;
use git_pack::{Objects, ReceivedPack};
use git_wire::receive::{PushRequest, RefStatus, Report, RequestParser};
use git_wire::sideband::{Band, KEEPALIVE_PROGRESS};
use git_wire::{ProtocolError, ProtocolVersion, Service, pkt};
use platform_resources::metered;
use tokio::io::AsyncRead;
use tokio::sync::OnceCell;

pub use made::{PushPackError, push_pack, push_stream};

use crate::error::Refusal;
use crate::packets::Packets;
use crate::pulse::Pulse;
use crate::receive::bases::AskedBases;
use crate::receive::check::Check;
use crate::receive::judge::{Judged, judge, reject_all_if_atomic};
use crate::receive::lent::Lent;
use crate::receive::stream::{PackError, PackStream};
use crate::receive::voice::Voice;
use crate::{
    AtHand, Messages, Mode, NonceStatus, Output, Policy, Push, PushSession, RefRejection,
    RefSnapshot, Repository, ServeError, SignedPush, Transport, advertise,
};

/// After an error, so much of what a stateless client still sends is read away
/// so that it gets to reading the answer.
const MAX_DRAINED_BYTES: u64 = 256 << 20;

/// Serves one push, with its advertisement before it in [`Mode::Stateful`].
///
/// The client is told of every error while it can still be. Dropping the future
/// before the commit has begun leaves no trace; later it is unknown whether the
/// push was stored, so a server runs it to its end even if the client leaves.
pub async fn receive_pack<R: AsyncRead + Unpin + Send>(
    repository: &dyn Repository,
    policy: &Policy,
    version: ProtocolVersion,
    mode: Mode,
    input: R,
    output: Output,
) -> Result<(), ServeError> {
    if mode == Mode::Stateful {
        let service = Service::ReceivePack;
        advertise(
            repository,
            policy,
            service,
            version,
            Transport::Stream,
            &output,
        )
        .await?;
    }
    let mut packets = Packets::new(input);
    let Some(request) = read_request(repository, policy, &mut packets, mode, &output).await? else {
        return Ok(());
    };
    if request.commands.is_empty() {
        return Ok(());
    }
    tracing::debug!(
        agent = request.agent.as_deref(),
        commands = request.commands.len(),
        "push"
    );
    let voice = Voice::new(output.clone(), request.sideband, request.quiet);
    if let Some(notice) = &policy.receive.notice {
        voice.say(&format!("{notice}\n")).await;
    }
    let serving = Serving {
        repository,
        policy,
        request: &request,
        voice,
    };
    let (report, failure) = serving.push(&mut packets).await;
    if report.unpack_error.is_some() && mode == Mode::Stateless {
        packets.drain(MAX_DRAINED_BYTES).await;
    }
    let mut out = BytesMut::new();
    match (request.report, request.sideband) {
        (Some(_), sideband) => report.put(&mut out, sideband),
        (None, Some(_)) => pkt::put_flush(&mut out),
        (None, None) => {}
    }
    output.send(out.freeze()).await?;
    failure.map_or(Ok(()), Err)
}

async fn read_request<R: AsyncRead + Unpin>(
    repository: &dyn Repository,
    policy: &Policy,
    packets: &mut Packets<R>,
    mode: Mode,
    output: &Output,
) -> Result<Option<PushRequest>, ServeError> {
    let mut parser = RequestParser::new(repository.hash(), policy.receive.max_commands);
    if repository.open_hash().is_some() {
        parser = parser.with_any_hash();
    }
    let error = loop {
        match packets.next().await {
            Ok(Some(packet)) => match parser.packet(&packet) {
                Ok(None) => {}
                Ok(Some(request)) => {
                    if let Some(open) = repository.open_hash() {
                        open.get_or_init(|| request.hash);
                    }
                    return Ok(Some(request));
                }
                Err(error) => break Refusal::from(error).into(),
            },
            Ok(None) if parser.is_empty() => return Ok(None),
            Ok(None) => break Refusal::from(ProtocolError::HungUp).into(),
            Err(error) => break error,
        }
    };
    if let ServeError::Refused(refusal) = &error {
        if mode == Mode::Stateless {
            packets.drain(MAX_DRAINED_BYTES).await;
        }
        let mut out = BytesMut::new();
        match parser.sideband() {
            Some(sideband) => {
                sideband.put(&mut out, Band::Error, format!("{refusal}\n").as_bytes());
            }
            None => pkt::put_line(&mut out, format_args!("ERR {refusal}")),
        }
        output.send(out.freeze()).await?;
    }
    Err(error)
}

/// What there was in the repository when the push came.
struct Present {
    snapshot: Arc<RefSnapshot>,
    objects: Objects,
    /// With those of what it is a fork of.
    lent: Option<Objects>,
}

impl Present {
    /// What a pack may build on.
    fn bases(&self) -> &Objects {
        self.lent.as_ref().unwrap_or(&self.objects)
    }
}

/// One push.
struct Serving<'a> {
    repository: &'a dyn Repository,
    policy: &'a Policy,
    request: &'a PushRequest,
    voice: Voice,
}

impl Serving<'_> {
    /// Runs the push; returns the report and what should be logged.
    async fn push<R: AsyncRead + Unpin + Send>(
        &self,
        packets: &mut Packets<R>,
    ) -> (Report, Option<ServeError>) {
        let received = match self.repository.needs_repair().await {
            true => Box::pin(self.receive_repair(packets)).await,
            false => self.receive(packets).await,
        };
        match received {
            Ok((judged, failure)) => {
                self.suggest_pull_request(&judged).await;
                (self.report(None, &judged), failure)
            }
            Err(error) => {
                let text = error.text_for_client(&self.policy.receive);
                (self.report(Some(text), &[]), Some(error.into()))
            }
        }
    }

    /// Shows where to open a pull request, if the push only created a branch beside the default one.
    async fn suggest_pull_request(&self, judged: &[Judged]) {
        if let ([only], Some(url)) = (judged, &self.policy.receive.pull_request_url)
            && let Ok(command) = &only.verdict
            && let Some(branch) = command.name.as_branch()
            && command.old.is_null()
            && !command.new.is_null()
            && !self.request.quiet
            && let Ok(refs) = self.repository.refs().await
            && refs.head_id().is_some()
            && refs.head_target() != Some(&command.name)
        {
            self.voice.suggest_pull_request(url, branch).await;
        }
    }

    async fn receive<R: AsyncRead + Unpin + Send>(
        &self,
        packets: &mut Packets<R>,
    ) -> Result<(Vec<Judged>, Option<ServeError>), PackError> {
        let mut session = self.repository.begin_push().await?;
        let pulse = Pulse::default();
        if self.request.sideband.is_some() {
            pulse.allow_keepalive();
        }
        let at_hand = self.repository.at_hand();
        let bases = match &at_hand {
            Some(at_hand) => at_hand.objects.clone(),
            None => Objects::empty(self.repository.hash()),
        };
        let (bases, asked) = AskedBases::new(bases);
        let present = OnceCell::new();
        let read = || present.get_or_try_init(|| self.present());
        let begin = async {
            // What will be needed in any case is read while the pack comes.
            if at_hand.is_none() {
                read().await?;
            }
            if let Ok(give) = asked.await {
                // Who asked may have been cancelled.
                drop(give.send(read().await?.bases().clone()));
            }
            Ok::<(), PackError>(())
        };
        let stream = self.stream(packets, &mut *session, bases, &pulse);
        let ((), pack) = tokio::try_join!(begin, stream)?;
        let passed = match at_hand {
            // What was read since may be newer, and then it is that which the commit is held against.
            Some(at_hand) if present.get().is_none() => {
                self.pass(at_hand, pack.as_ref(), &pulse).await
            }
            _ => None,
        };
        let (judged, pack) = match passed {
            Some(judged) => (judged, pack),
            None => {
                let quarantine = session.quarantine().to_path_buf();
                self.judge(read().await?, quarantine, pack, &pulse).await?
            }
        };
        self.voice.explain(&judged).await;
        let (judged, failure) = self.commit(judged, pack, session, &pulse).await;
        Ok((judged, failure))
    }

    /// The commands, if all pass every check by what is at hand. If not, that may be too old.
    async fn pass(
        &self,
        at_hand: AtHand,
        pack: Option<&ReceivedPack>,
        pulse: &Pulse,
    ) -> Option<Vec<Judged>> {
        let is_passed = |judged: &[Judged]| judged.iter().all(|command| command.verdict.is_ok());
        let AtHand { snapshot, objects } = at_hand;
        let commands = &self.request.commands;
        let judged = judge(commands, &snapshot, &self.policy.receive);
        // Which branch is the current one may have changed, and that must not be deleted.
        if commands.iter().any(|command| command.new.is_null()) || !is_passed(&judged) {
            return None;
        }
        let check = self.checking(snapshot, objects, judged, pulse);
        match self.check(check, None, pack.cloned(), pulse).await {
            Ok((judged, _)) if is_passed(&judged) => Some(judged),
            _ => None,
        }
    }

    /// Judges the push by what there is.
    async fn judge(
        &self,
        present: &Present,
        quarantine: PathBuf,
        pack: Option<ReceivedPack>,
        pulse: &Pulse,
    ) -> Result<(Vec<Judged>, Option<ReceivedPack>), PackError> {
        let Present {
            snapshot,
            objects,
            lent,
        } = present;
        let mut judged = judge(&self.request.commands, snapshot, &self.policy.receive);
        reject_all_if_atomic(&mut judged, self.request.atomic);
        let lent = lent.as_ref().map(|objects| Lent {
            objects: objects.clone(),
            quarantine: quarantine.clone(),
            policy: self.policy.receive.clone(),
            pulse: pulse.clone(),
        });
        let check = self.checking(Arc::clone(snapshot), objects.clone(), judged, pulse);
        self.check(check, lent, pack, pulse).await
    }

    fn checking(
        &self,
        snapshot: Arc<RefSnapshot>,
        objects: Objects,
        judged: Vec<Judged>,
        pulse: &Pulse,
    ) -> Check {
        Check {
            objects,
            snapshot,
            policy: self.policy.receive.clone(),
            from_shallow: !self.request.shallow.is_empty(),
            judged,
            pulse: pulse.clone(),
        }
    }

    /// Reads what there is.
    async fn present(&self) -> Result<Present, PackError> {
        let snapshot = self.repository.refs().await?;
        let objects = self.repository.objects().await?;
        let lent = match self.request.has_pack() {
            true => self.repository.lent(&objects).await?,
            false => None,
        };
        Ok(Present {
            snapshot,
            objects,
            lent,
        })
    }

    /// Takes the pack in, if the push has one.
    async fn stream<R: AsyncRead + Unpin + Send>(
        &self,
        packets: &mut Packets<R>,
        session: &mut dyn PushSession,
        bases: AskedBases,
        pulse: &Pulse,
    ) -> Result<Option<ReceivedPack>, PackError> {
        if !self.request.has_pack() {
            return Ok(None);
        }
        let stream = PackStream {
            hash: self.repository.hash(),
            bases,
            policy: &self.policy.receive,
            progress: self.voice.progress(pulse),
            pulse,
            output: self.voice.output(),
        };
        let pack = stream.receive(packets, session).await?;
        if pack.objects == 0 {
            return Ok(None);
        }
        session.indexed(&pack);
        self.voice.warn(&pack.warnings).await;
        Ok(Some(pack))
    }

    async fn check(
        &self,
        mut check: Check,
        lent: Option<Lent>,
        mut pack: Option<ReceivedPack>,
        pulse: &Pulse,
    ) -> Result<(Vec<Judged>, Option<ReceivedPack>), PackError> {
        let atomic = self.request.atomic;
        let work = move || {
            if let Some(lent) = lent {
                pack = lent.join(&check.objects, &check.judged, &check.snapshot, pack)?;
            }
            check.run(pack.as_ref())?;
            reject_all_if_atomic(&mut check.judged, atomic);
            Ok((check.judged, pack))
        };
        // Not `Pulse::run`: a client that closed its side after the pack still
        // wants its push.
        let cancel = pulse.cancel_on_drop();
        let work = tokio::task::spawn_blocking(metered(work));
        let done = tokio::select! {
            done = work => done,
            never = pulse.beat(self.voice.output(), KEEPALIVE_PROGRESS) => match never {},
        };
        cancel.done();
        done.map_err(PackError::Worker)?
    }

    async fn commit(
        &self,
        mut judged: Vec<Judged>,
        pack: Option<ReceivedPack>,
        session: Box<dyn PushSession>,
        pulse: &Pulse,
    ) -> (Vec<Judged>, Option<ServeError>) {
        let accepted = || {
            judged
                .iter()
                .filter_map(|command| command.verdict.as_ref().ok())
        };
        let commands: Vec<_> = accepted().cloned().collect();
        if commands.is_empty() {
            return (judged, None);
        }
        let messages = Messages::default();
        let push = Push {
            commands,
            pack,
            atomic: self.request.atomic,
            options: self.request.options.clone(),
            signed: self.signed(),
            messages: messages.clone(),
        };
        let committed = tokio::select! {
            committed = session.commit(push) => committed,
            never = pulse.beat(self.voice.output(), KEEPALIVE_PROGRESS) => match never {},
        };
        let text = messages.text();
        if !text.is_empty() {
            self.voice.say(&text).await;
        }
        let (mut outcomes, failure) = match committed {
            Ok(outcomes) => (outcomes, None),
            Err(error) => {
                self.voice.say(&format!("error: {error}\n")).await;
                (Vec::new(), Some(ServeError::from(error)))
            }
        };
        outcomes.reverse();
        for command in judged.iter_mut().filter(|command| command.verdict.is_ok()) {
            if let Err(rejection) = outcomes.pop().unwrap_or(Err(RefRejection::Commit)) {
                command.verdict = Err(match self.request.atomic {
                    true => rejection.in_atomic(),
                    false => rejection,
                });
            }
        }
        (judged, failure)
    }

    fn signed(&self) -> Option<SignedPush> {
        let certificate = self.request.certificate.clone()?;
        let nonce = match (&self.policy.receive.nonces, certificate.nonce()) {
            (Some(nonces), nonce) => nonces.check(nonce),
            (None, Some(_)) => NonceStatus::Unsolicited,
            (None, None) => NonceStatus::Missing,
        };
        tracing::debug!(%nonce, "the push is signed");
        Some(SignedPush { certificate, nonce })
    }

    /// The report; without judgements every command failed with the pack.
    fn report(&self, unpack_error: Option<String>, judged: &[Judged]) -> Report {
        let rejection = |at: usize| match judged.get(at) {
            Some(command) => command.verdict.as_ref().err().map(ToString::to_string),
            None => Some(RefRejection::Unpack.to_string()),
        };
        let commands = self.request.commands.iter().enumerate();
        let refs = commands.map(|(at, command)| RefStatus {
            name: command.name.clone(),
            rejection: rejection(at),
        });
        Report {
            unpack_error,
            refs: refs.collect(),
        }
    }
}
