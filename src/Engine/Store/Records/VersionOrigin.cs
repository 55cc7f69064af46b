using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>The transaction that wrote a version.</summary>
/// <param name="Prepared">
/// When the transaction prepared in this range, by the clock of the range's leader. Zero if it committed in this range
/// alone, at its commit timestamp. The commit timestamp may come from the faster clock of another range. So only this
/// timestamp tells whether the version was written before some other event at this leader.
/// </param>
internal readonly record struct VersionOrigin(TransactionId Transaction, Timestamp Prepared);
