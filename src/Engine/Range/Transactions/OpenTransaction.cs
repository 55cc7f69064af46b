using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>An interactive transaction with its claim. It gives each call to the coordinator. Thread-safe.</summary>
internal sealed class OpenTransaction(
    CoordinatorContext context,
    TransactionCoordinator coordinator,
    TransactionOptions options,
    RepeatedLosers losers
)
{
    private readonly Lock _gate = new();

    /// <summary>The keys of its first gets, if it began with one and its client never claims.</summary>
    private List<ConflictKey>? _gets;

    /// <summary>Those of them that it has written. So its API key may claim them.</summary>
    private readonly List<ConflictKey> _updated = [];

    /// <summary>Null before the first call. All calls wait for it.</summary>
    private Task? _admitted;

    /// <summary>When its first get went on, after any wait for a claim.</summary>
    private long _admittedAt;

    public TransactionCoordinator Coordinator => coordinator;

    public Claim? Claim
    {
        get;
        set
        {
            field = value;
            coordinator.HasClaim = value is not null;
        }
    }

    public TransactionBegun Begun =>
        new()
        {
            Id = coordinator.Id,
            ReadTimestamp = coordinator.ReadTimestamp,
            ExpiresAt = coordinator.ExpiresAt,
        };

    public async ValueTask<object?> AnswerAsync(CoordinatorCall call, TimeSpan timeout)
    {
        if (call.Verb == CoordinatorVerb.Find)
            return coordinator.View;
        var (budget, none) = (context.Budget(timeout), CancellationToken.None);
        if (options is { Claim: null, RefusesClaims: false, ReadOnly: false })
            await AdmitAsync(call, timeout);
        return call.Verb switch
        {
            CoordinatorVerb.Read => await coordinator.ReadAsync(call.Keyspace, call.Key, budget.Left, none),
            CoordinatorVerb.Scan => await coordinator.ScanAsync(call.Keyspace, call.Query!, budget.Left, none),
            CoordinatorVerb.Write => await coordinator.WriteAsync(call.Keyspace, call.Write!, budget.Left, none),
            CoordinatorVerb.Delete => await coordinator.DeleteAsync(call.Keyspace, call.Write!, budget.Left, none),
            CoordinatorVerb.KeepAlive => coordinator.KeepAlive() is { } over ? TransactionBegun.Failed(over) : Begun,
            CoordinatorVerb.Commit => await coordinator.CommitAsync(call, budget.Left, none),
            CoordinatorVerb.Rollback => await coordinator.RollbackAsync(budget.Left, none),
            _ => throw new ArgumentOutOfRangeException(nameof(call), call.Verb, "unknown verb"),
        };
    }

    /// <summary>Call it once, when the transaction is over.</summary>
    public void End()
    {
        var code = coordinator.State.Failure?.Code;
        lock (_gate)
        {
            if (_gets is not null)
                losers.Note(
                    options.Owner,
                    [.. _gets],
                    [.. _updated],
                    hasLost: code == ErrorCode.TransactionConflict,
                    context.Time.GetElapsedTime(_admittedAt)
                );
        }

        Claim?.Release(isAbandoned: code == ErrorCode.TransactionExpired);
    }

    /// <summary>Lets the first get queue, if it looks like that of one of the <see cref="RepeatedLosers"/>.</summary>
    private async ValueTask AdmitAsync(CoordinatorCall call, TimeSpan timeout)
    {
        var (isGet, key) = (
            call.Verb == CoordinatorVerb.Read && call.Key.Length <= KeyLimits.MaxKeyBytes,
            new ConflictKey(call.Keyspace, call.Key)
        );
        TaskCompletionSource? first = null;
        lock (_gate)
        {
            if (_admitted is null && isGet)
                (_gets, first) = ([], new());
            _admitted ??= first?.Task ?? Task.CompletedTask;
            if (call.Write is { } write)
                NoteWrite(call.Keyspace, write);
            foreach (var last in call.Writes)
                NoteWrite(last.Keyspace, last.Write);
            if (isGet && _gets?.Count < TransactionLimits.MaxClaimedKeys)
                _gets.Add(key);
        }

        try
        {
            if (first is not null && losers.ClaimFor(options.Owner, Claim.HashOf(key)) is var (keys, lastDuration))
            {
                Claim = await Claim.TakeAsync(
                    context,
                    keys.Select(each => (each, false)),
                    lastDuration,
                    context.Budget(timeout),
                    CancellationToken.None
                );
                if (Claim is not null)
                    coordinator.RenewSnapshot();
                if (coordinator.IsOver)
                    Claim?.Dispose();
            }
        }
        finally
        {
            if (first is not null)
                _admittedAt = context.Time.GetTimestamp();
            first?.SetResult();
        }

        await _admitted;
    }

    private void NoteWrite(string keyspace, KeyWrite write)
    {
        if (_gets?.Exists(IsWritten) == true && !_updated.Exists(IsWritten))
            _updated.Add(new(keyspace, write.Key));

        bool IsWritten(ConflictKey key) => key.Keyspace == keyspace && key.Key.Span.SequenceEqual(write.Key.Span);
    }
}
