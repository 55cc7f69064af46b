using System.Collections.Concurrent;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Routing;

/// <summary>What the mail with all nodes shares.</summary>
internal sealed record MailContext(
    string Self,
    IEnvelopeCarrier Carrier,
    IEnvelopeDispatcher Dispatcher,
    MailOptions Options,
    IScheduler Scheduler,
    Func<ulong> Secrets,
    TimeProvider Time
);

/// <summary>
/// A busy node sends its appends, merges, requests to leaders and answers as letters, with one envelope for each other
/// node, however many ranges they concern. A letter may be late or lost, like any message. See docs/protocols/turns.md.
/// Thread-safe.
/// </summary>
internal sealed class Mailbox(MailContext context)
{
    private readonly ConcurrentDictionary<string, PeerChannel> _nodes = new(StringComparer.Ordinal);

    public PeerChannel To(string node) => _nodes.GetOrAdd(node, static (name, shared) => new(name, shared), context);

    /// <summary>
    /// Opens an envelope on another thread, so that no continuation depends on the caller's scheduler.
    /// </summary>
    public void Receive(Envelope envelope) =>
        context.Scheduler.Post(() =>
        {
            try
            {
                To(envelope.From).Open(envelope.Letters);
            }
            catch (OutOfMemoryException)
            {
                OutOfMemory.CountSwallowed(); // the other letters are lost
            }
        });
}
