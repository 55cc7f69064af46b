using System.Buffers.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Transactions;

/// <summary>
/// What a begin says about claims. Only keys that the caller may write count, also among shared ones, because a claim
/// delays the writers of its keys.
/// </summary>
internal sealed class RequestedClaim
{
    private const int MaxValueBytes = 2048;

    private readonly List<(int Index, ConflictKey Name, bool IsShared)> _keys = [];
    private readonly TransactionBody _body;

    public RequestedClaim(TransactionBody body, Caller? caller)
    {
        _body = body;
        if (body is { UseClaims: false, Claim: not null })
            throw BadInput.Request("A transaction with \"useClaims\":false cannot have a claim.");
        for (var i = 0; i < body.Claim?.Count && i < TransactionLimits.MaxClaimedKeys; i++)
        {
            var key = body.Claim[i];
            if (JsonOperands.AddressProblem(key?.Keyspace, key?.Key, key?.Key64) is { } problem)
                throw BadInput.Request($"The JSON body is wrong at $.claim[{i}]: it {problem}.");
            if (!body.ReadOnly && IfWritable(key!, caller) is { } name)
                _keys.Add((i, name, key!.Shared));
        }
    }

    public TransactionOptions AddTo(TransactionOptions options) =>
        options with
        {
            Claim = _body.Claim is [] || _keys.Count > 0 ? Select(isShared: false) : null,
            SharedClaim = _keys.Count > 0 ? Select(isShared: true) : null,
            LastDuration = _body.LastDuration is { } text
                ? DurationText.Read("lastDuration", text, TimeSpan.Zero, TimeSpan.FromHours(1))
                : TimeSpan.Zero,
            RefusesClaims = _body.UseClaims == false,
        };

    /// <summary>Returns the begin's answer with the keys' values. Others wait while the client would ask.</summary>
    public async ValueTask<OpenTransaction> AnswerAsync(
        ITransactionStore transactions,
        TransactionBegun begun,
        TimeSpan timeout
    )
    {
        if (_keys.Count == 0)
            return OpenTransaction.Of(begun);
        var reads = await Task.WhenAll(
            _keys.Select(key =>
                transactions.ReadAsync(begun.Id, key.Name.Keyspace, key.Name.Key, timeout, default).AsTask()
            )
        );
        var (values, snapshot) = (new List<ClaimedValue>(), begun.ReadTimestamp);
        foreach (var (key, read) in _keys.Zip(reads))
        {
            snapshot = Timestamp.Later(snapshot, read.ReadTimestamp);
            if (
                read is
                {
                    Failure: null,
                    Found: true,
                    Value.Length: <= MaxValueBytes,
                    LeaseDigest: null,
                    ExpiresAt: null or { IsZero: true }
                }
            )
                values.Add(
                    new(
                        key.Index,
                        read.Version.ToString(),
                        MediaType.ToServe(read.ContentType),
                        Base64Url.EncodeToString(read.Value.Span)
                    )
                );
        }

        return OpenTransaction.Of(begun with { ReadTimestamp = snapshot }) with
        {
            Claimed = values,
        };
    }

    private ConflictKey[] Select(bool isShared) =>
        [.. _keys.Where(key => key.IsShared == isShared).Select(key => key.Name)];

    /// <summary>A client claims what its last attempt has tried, so a wrong key must not fail the next one.</summary>
    private static ConflictKey? IfWritable(TransactionClaim claimed, Caller? caller)
    {
        try
        {
            var (keyspace, key) = JsonOperands.Address(claimed.Keyspace!, claimed.Key, claimed.Key64, write: true);
            caller?.Require(keyspace, key, write: true);
            return new(keyspace, key);
        }
        catch (GrainDbException)
        {
            return null;
        }
    }
}
