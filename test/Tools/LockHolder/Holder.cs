using GrainDb.Client;

namespace GrainDb.LockHolder;

/// <summary>The value of each key.</summary>
/// <param name="Holder">Who wrote it.</param>
/// <param name="Token">The writer's fencing token; zero in the lock itself.</param>
/// <param name="Stays">Whether the writer keeps the lock until the database refuses it.</param>
public sealed record Note(string Holder, long Token = 0, bool Stays = false);

/// <summary>
/// Takes a lock again and again, and writes under it. It ignores <see cref="LockHandle.Lost"/>, as a careless program
/// does, so only the database can stop its late writes.
/// </summary>
public sealed class Holder(GrainDbClient db, string keyspace, string name, TimeSpan ttl)
{
    public const string LockKey = "r0/lock";

    /// <summary>The next holder that finds this key deletes it, and stays.</summary>
    public const string StayKey = "r1/stay";

    /// <summary>A holder notes here that the database has refused its token.</summary>
    public const string RefusedKey = "r1/refused";

    /// <summary>Holders write keys with this suffix: one in the range of the lock, and one in another.</summary>
    public const string DataSuffix = "/data";

    private const int WritesPerTurn = 4;

    private static readonly TransactionOptions Serializable = new() { Isolation = Isolation.Serializable };

    private readonly Keyspace<Note> _notes = db.Keyspace<Note>(keyspace);

    public async Task TakeTurnAsync()
    {
        await using var held = await _notes.LockAsync(LockKey, new(name), ttl);
        var note = new Note(name, held.Token, Stays: await _notes.GetAsync(StayKey) is not null);
        for (var write = 0; note.Stays || write < WritesPerTurn; write++)
        {
            try
            {
                var key = (write % 4 < 2 ? "r0" : "r2") + DataSuffix;
                if (write % 2 == 0 ? await WriteInRequestAsync(held, key, note) : await WriteAsync(held, key, note))
                    continue;
                await _notes.PutAsync(RefusedKey, note);
                return;
            }
            catch (GrainDbException exception)
            {
                Console.Error.WriteLine(exception.Message);
            }
        }
    }

    private async Task<bool> WriteInRequestAsync(LockHandle held, Key key, Note note)
    {
        var request = new TransactionRequest().CheckHeld(held).Put(_notes, key, note);
        return (await db.TransactAsync(note.Stays ? request.Delete(_notes, StayKey) : request)).IsCommitted;
    }

    private async Task<bool> WriteAsync(LockHandle held, Key key, Note note)
    {
        try
        {
            await db.TransactAsync(
                async txn =>
                {
                    await txn.CheckHeldAsync(held);
                    await txn.PutAsync(_notes, key, note);
                    if (note.Stays)
                        await txn.DeleteAsync(_notes, StayKey);
                },
                Serializable
            );
            return true;
        }
        catch (GrainDbException exception) when (exception.Code == "version_mismatch")
        {
            return false;
        }
    }
}
