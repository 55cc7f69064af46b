namespace GrainDb.Client.Core.Transactions;

/// <summary>The keys for which an attempt queues at its begin (docs/protocols/transactions.md, "Busy keys").</summary>
/// <param name="Keys">
/// A shared key is only read. Without keys the attempt does not queue, but it gives way to those who do.
/// </param>
/// <param name="LastDuration">How long the attempt before it took; zero for the first.</param>
/// <typeparam name="TKey">A key with its keyspace.</typeparam>
internal sealed record ClaimRequest<TKey>((TKey Key, bool IsShared)[] Keys, TimeSpan LastDuration);
