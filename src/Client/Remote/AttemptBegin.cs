using GrainDb.Client.Core;
using GrainDb.Client.Http;

namespace GrainDb.Client.Remote;

/// <summary>
/// The one begin of an attempt. It is either answered before the delegate runs, or deferred until the delegate's first
/// call, so that it can go to the leader of that call's key and bring the value. Thread-safe.
/// <para>
/// Before that call the delegate can read a key in ways that no client sees, such as through a grain, and later write
/// it through the transaction. A change between that read and the snapshot would be lost. So the commit of a deferred
/// begin names the time at which the delegate started, and a written key must be unchanged since then.
/// </para>
/// </summary>
internal sealed class AttemptBegin
{
    private readonly Lock _lock = new();

    /// <summary>Null unless the begin is deferred.</summary>
    private readonly Deferral? _deferral;
    private volatile Task<TransactionLink>? _link;

    /// <summary>A begin that is answered.</summary>
    public AttemptBegin(TransactionLink link) => _link = Task.FromResult(link);

    /// <summary>A deferred begin. Make it before the delegate starts.</summary>
    /// <param name="transport">Its client.</param>
    /// <param name="send">Sends it.</param>
    /// <param name="failAttempt">Learns of its failure, which the delegate may catch.</param>
    public AttemptBegin(Transport transport, Send send, Action<Exception> failAttempt) =>
        _deferral = new(send, failAttempt, transport.Time, transport.Time.GetTimestamp(), transport.LastCommit);

    /// <param name="first">The key of the first call; null if that has none.</param>
    /// <param name="isGet">Whether that call reads the key.</param>
    public delegate Task<TransactionLink> Send(QualifiedKey? first, bool isGet);

    /// <summary>Null while no call has sent the begin.</summary>
    public Task<TransactionLink>? Sent => _link;

    /// <summary>What the commit must name; null for nothing. Read it only after the begin is answered.</summary>
    public long? UnchangedSince { get; private set; }

    /// <summary>Sends the begin, unless an earlier call has. No token of a single call can cancel it.</summary>
    /// <inheritdoc cref="Send"/>
    public Task<TransactionLink> RequireAsync(QualifiedKey? first, bool isGet)
    {
        if (_link is { } sent)
            return sent;

        // The begin can outlast a cancelled call, after which the caller may reuse the key's buffer.
        first = first?.Copy();

        // ReadTimestamp blocks its thread until the answer is there, so that must not need the caller's scheduler.
        var isInPool = SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;
        lock (_lock)
            return _link ??= isInPool ? SendAsync(first, isGet) : Task.Run(() => SendAsync(first, isGet));
    }

    private async Task<TransactionLink> SendAsync(QualifiedKey? first, bool isGet)
    {
        var (send, failAttempt, time, startedAt, lastCommit) = _deferral!;
        try
        {
            var link = await send(first, isGet);

            // The snapshot was drawn before its answer arrived, so this errs only towards an earlier time. But the
            // client's own earlier writes certainly came before the delegate, and must not count as conflicts.
            var start = Versions.Before(Versions.ToNumber(link.Open.ReadTimestamp), time.GetElapsedTime(startedAt));
            UnchangedSince = Math.Max(start, lastCommit);
            return link;
        }
        catch (Exception exception)
        {
            failAttempt(exception);
            throw;
        }
    }

    private sealed record Deferral(
        Send Send,
        Action<Exception> FailAttempt,
        TimeProvider Time,
        long StartedAt,
        long LastCommit
    );
}
