using System.Buffers.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Transactions;

/// <summary>
/// The get that comes with a begin. A get that fails leaves its transaction open, so this one does not fail the begin
/// either. The answer then has no value, and the caller learns the reason from an ordinary get.
/// </summary>
internal sealed class RequestedRead
{
    /// <summary>As base64, a value must fit into the answer of a bundle.</summary>
    private const int MaxValueBytes = 16 << 10;

    /// <summary>Null if the begin names no key, or one that a get would refuse.</summary>
    private readonly (string Keyspace, byte[] Key)? _key;

    public RequestedRead(TransactionRead? read, Caller? caller)
    {
        if (read is null)
            return;
        if (JsonOperands.AddressProblem(read.Keyspace, read.Key, read.Key64) is { } problem)
            throw BadInput.Request($"The JSON body is wrong at $.read: it {problem}.");
        _key = IfReadable(read, caller);
    }

    /// <summary>Reads the key in the new transaction, and adds it to the begin's answer.</summary>
    public async ValueTask<OpenTransaction> AddToAsync(
        OpenTransaction open,
        ITransactionStore transactions,
        TransactionId transaction,
        TimeSpan timeout
    )
    {
        if (_key is not { } key)
            return open;
        var read = await transactions.ReadAsync(transaction, key.Keyspace, key.Key, timeout, CancellationToken.None);
        if (read.Failure is not null)
            return open;

        // The read may have moved the snapshot up.
        return open with
        {
            ReadTimestamp = read.ReadTimestamp.ToString(),
            Read = read.Value.Length <= MaxValueBytes ? ValueOf(read) : null,
        };
    }

    private static FirstValue ValueOf(ReadResult read) =>
        read.Found
            ? new(Found: true)
            {
                Version = read.Version.ToString(),
                ContentType = MediaType.ToServe(read.ContentType),
                Value64 = Base64Url.EncodeToString(read.Value.Span),
                ExpiresAt = read.ExpiresAt is { IsZero: false } expiry ? Rfc3339.Format(expiry) : null,
                LeaseDigest = read.LeaseDigest,
            }
            : new(Found: false);

    private static (string Keyspace, byte[] Key)? IfReadable(TransactionRead read, Caller? caller)
    {
        try
        {
            var (keyspace, key) = JsonOperands.Address(read.Keyspace!, read.Key, read.Key64, write: false);
            caller?.Require(keyspace, key, write: false);
            return (keyspace, key);
        }
        catch (GrainDbException)
        {
            return null;
        }
    }
}
