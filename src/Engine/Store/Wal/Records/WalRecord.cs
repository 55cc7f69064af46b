using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>One entry of a range's replicated log.</summary>
/// <param name="Type">The kind of payload. The log ignores it.</param>
/// <param name="Flags">Defined by the record type.</param>
/// <param name="Epoch">The epoch of the leader that proposed the record. It never decreases along the log.</param>
/// <param name="Lsn">The record's position.</param>
/// <param name="Timestamp">The proposer's timestamp; zero if the type has none.</param>
/// <param name="Payload">At most <see cref="WalRecordCodec.MaxPayloadBytes"/> bytes.</param>
internal readonly record struct WalRecord(
    byte Type,
    byte Flags,
    Epoch Epoch,
    Lsn Lsn,
    Timestamp Timestamp,
    ReadOnlyMemory<byte> Payload
);
