//! A command's three streams and its exit status as WebSocket messages, each of which begins with its kind.

use std::future::pending;
use std::time::Duration;

use bytes::Bytes;
use frontend_ssh::{Call, Status};
use futures_util::stream::{self, BoxStream, SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use runtime::Clock;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, DuplexStream, duplex};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_util::io::ReaderStream;

const INPUT: u8 = 0;
const OUTPUT: u8 = 1;
const STDERR: u8 = 2;
/// Ends the input, or ends the output with an index into [`STATUSES`].
const END: u8 = 3;
const STATUSES: [Status; 3] = [Status::Success, Status::Refused, Status::Failed];

const PIECE_BYTES: usize = 64 << 10;
/// The longest pause between messages. Proxies close idle connections.
const HEARTBEAT: Duration = Duration::from_secs(20);
/// The silence after which the other frontend counts as gone.
const SILENCE: Duration = Duration::from_secs(120);

/// An upgraded connection.
pub(super) trait Link: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Link for T {}

type Socket = WebSocketStream<Box<dyn Link>>;

/// Connects a client's streams to the command at the other end. Returns `None` if either connection broke.
pub(super) async fn call<C>(
    link: Box<dyn Link>,
    clock: &dyn Clock,
    call: &mut Call<'_, C>,
) -> Option<Status> {
    let (mut sink, mut source) = open(link, Role::Client).await;
    let sending = async {
        let input = pieces(INPUT, &mut call.input)
            .chain(stream::iter([vec![END]]))
            .chain(stream::pending());
        send(&mut sink, clock, input.boxed()).await;
        pending().await
    };
    let receiving = async {
        loop {
            match receive(&mut source, clock).await?.split_first()? {
                (&OUTPUT, data) => call.output.write_all(data).await.ok()?,
                (&STDERR, data) => call.complaints.write_all(data).await.ok()?,
                (_, status) => return STATUSES.get(usize::from(*status.first()?)).copied(),
            }
        }
    };
    tokio::select! {
        never = sending => never,
        status = receiving => status,
    }
}

/// Runs a command on its input, output and standard error. It is never cancelled: a broken link ends those streams.
pub(super) async fn serve<F: Future<Output = Status>>(
    link: Box<dyn Link>,
    clock: &dyn Clock,
    command: impl FnOnce([DuplexStream; 3]) -> F,
) {
    let (mut sink, mut source) = open(link, Role::Server).await;
    let [
        (input, mut to_input),
        (output, from_output),
        (stderr, from_stderr),
    ] = [(); 3].map(|()| duplex(PIECE_BYTES));
    // Reading goes on until the other end closes. Unread data would reset the connection and drop the last output.
    let receiving = async move {
        while let Some(message) = receive(&mut source, clock).await {
            let _has_ended = match message.split_first() {
                Some((&INPUT, data)) => to_input.write_all(data).await,
                _ => to_input.shutdown().await,
            };
        }
    };
    let running = async {
        let both = stream::select(pieces(OUTPUT, from_output), pieces(STDERR, from_stderr));
        let (status, ()) = tokio::join!(
            command([input, output, stderr]),
            send(&mut sink, clock, both.boxed())
        );
        let index = (0..)
            .zip(STATUSES)
            .find(|it| it.1 == status)
            .map_or(u8::MAX, |it| it.0);
        let _is_gone = sink.send(vec![END, index].into()).await;
    };
    tokio::join!(receiving, running);
}

async fn open(
    link: Box<dyn Link>,
    role: Role,
) -> (SplitSink<Socket, Message>, SplitStream<Socket>) {
    let limit = Some(4 * PIECE_BYTES);
    let config = WebSocketConfig::default()
        .max_message_size(limit)
        .max_frame_size(limit);
    Socket::from_raw_socket(link, role, Some(config))
        .await
        .split()
}

/// Returns a stream's messages until it ends or fails.
fn pieces<'a>(kind: u8, from: impl AsyncRead + Send + 'a) -> BoxStream<'a, Vec<u8>> {
    ReaderStream::with_capacity(from, PIECE_BYTES)
        .filter_map(move |piece| {
            std::future::ready(piece.ok().map(|it| [&[kind], &it[..]].concat()))
        })
        .boxed()
}

/// Sends messages until they end or the link breaks.
async fn send(
    sink: &mut SplitSink<Socket, Message>,
    clock: &dyn Clock,
    mut messages: BoxStream<'_, Vec<u8>>,
) {
    while let Some(message) = tokio::select! {
        message = messages.next() => message.map(Message::from),
        () = clock.sleep(HEARTBEAT) => Some(Message::Pong(Bytes::new())),
    } && sink.send(message).await.is_ok()
    {}
}

async fn receive(source: &mut SplitStream<Socket>, clock: &dyn Clock) -> Option<Bytes> {
    loop {
        let message = tokio::select! {
            message = source.next() => message?.ok()?,
            () = clock.sleep(SILENCE) => return None,
        };
        if let Message::Binary(bytes) = message {
            return Some(bytes);
        }
    }
}
