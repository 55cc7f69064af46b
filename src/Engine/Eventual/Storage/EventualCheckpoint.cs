using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The blocks of an eventual replica's checkpoint.
/// <code>
/// u8 1 · keys, each: varint length, key · u64 LSN · varint length, state
/// u8 2 · conflicts, each: u64 LSN · varint length, conflict
/// u8 3 · results of requests, each: u64 LSN · varint length, result      only of earlier versions
/// u8 4 · results of requests, each: <see cref="KeptResult"/>
/// u8 5 · counts and the leaves of the tree                               only with runs, in place of keys
/// </code>
/// </summary>
internal static class EventualCheckpoint
{
    private const byte KeysBlock = 1;
    private const byte ConflictsBlock = 2;
    private const byte EarlierRequestsBlock = 3;
    private const byte RequestsBlock = 4;
    private const byte TotalsBlock = 5;

    /// <summary>The position of a walk over the keys.</summary>
    public struct Cursor
    {
        public int Leaf;
        public ReadOnlyMemory<byte>? After;
    }

    /// <summary>Writes the keys that follow the cursor, up to about so many bytes.</summary>
    /// <returns>Whether more follow.</returns>
    public static bool WriteKeys(EventualStore store, ref Cursor cursor, PayloadWriter to, int bytes)
    {
        to.Byte(KeysBlock);
        for (; cursor.Leaf < MerkleTree.Leaves; cursor.Leaf++)
        {
            foreach (var (key, stored) in store.Table.Leaf(cursor.Leaf, cursor.After))
            {
                to.Sized(key.Span);
                to.UInt64(stored.Lsn.Value);
                to.Sized(stored.Encoded);
                cursor.After = key;
                if (to.Length >= bytes)
                    return true;
            }

            cursor.After = null;
        }

        return false;
    }

    public static void WriteTotals(EventualStore store, PayloadWriter to)
    {
        to.Byte(TotalsBlock);
        store.WriteTotals(to);
    }

    public static void WriteConflicts(ConflictLog conflicts, PayloadWriter to)
    {
        to.Byte(ConflictsBlock);
        foreach (var (lsn, encoded) in conflicts.Kept)
        {
            to.UInt64(lsn.Value);
            to.Sized(encoded);
        }
    }

    /// <summary>Writes the enumerator's present result and following ones, up to about so many bytes.</summary>
    /// <returns>Whether more follow.</returns>
    public static bool WriteRequests(IEnumerator<KeptResult> requests, PayloadWriter to, int bytes)
    {
        to.Byte(RequestsBlock);
        bool more;
        do
        {
            requests.Current.Write(to);
            more = requests.MoveNext();
        } while (more && to.Length < bytes);
        return more;
    }

    /// <summary>Reads a block into the state.</summary>
    /// <exception cref="InvalidDataException">The block is malformed.</exception>
    public static void Load(
        ReadOnlyMemory<byte> block,
        EventualStore store,
        ConflictLog conflicts,
        RequestMemory requests
    )
    {
        var reader = new PayloadReader(block, "block of an eventual replica's checkpoint");
        var kind = reader.Byte();
        if (kind is not (KeysBlock or ConflictsBlock or EarlierRequestsBlock or RequestsBlock or TotalsBlock))
            throw reader.Bad($"kind {kind} is not known");
        while (!reader.IsAtEnd)
        {
            if (kind == TotalsBlock)
            {
                store.LoadTotals(reader);
            }
            else if (kind == ConflictsBlock)
            {
                conflicts.Add(new Lsn(reader.UInt64()), reader.Sized().ToArray());
            }
            else if (kind == RequestsBlock)
            {
                requests.Restore(KeptResult.Read(reader));
            }
            else if (kind == EarlierRequestsBlock)
            {
                _ = reader.UInt64();
                var result = RequestResultCodec.Decode(reader.Sized());
                requests.Add(result, result.Version);
            }
            else
            {
                var key = reader.Sized().ToArray();
                var lsn = new Lsn(reader.UInt64());
                store.Set(key, before: null, reader.Sized().ToArray(), lsn);
            }
        }
    }
}
