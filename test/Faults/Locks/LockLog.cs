using System.Globalization;
using GrainDb.Client;
using GrainDb.LockHolder;

namespace GrainDb.Faults.Locks;

/// <summary>
/// Reads what the holders of a lock did from the change feed, in the order of the commits, and checks each change.
/// </summary>
internal sealed class LockLog(IAsyncEnumerator<Change<Note>> feed, CancellationToken cancellationToken)
{
    private readonly HashSet<long> _refused = [];

    /// <summary>The present holder with its token; null while the lock is free.</summary>
    public Note? Holder { get; private set; }

    public Note LastWrite { get; private set; } = new("");

    /// <summary>The last holder that stayed.</summary>
    public Note Stayer { get; private set; } = new("");

    public int Turns { get; private set; }

    public int Writes { get; private set; }

    public int Refusals => _refused.Count;

    public bool WasRefused(long token) => _refused.Contains(token);

    /// <summary>Reads changes until the condition holds.</summary>
    public Task UntilAsync(Func<bool> condition) => ReadAsync(condition).WaitAsync(Hanging.Limit, cancellationToken);

    private async Task ReadAsync(Func<bool> condition)
    {
        while (!condition())
        {
            Assert.True(await feed.MoveNextAsync());
            Apply(feed.Current);
        }
    }

    private void Apply(Change<Note> change)
    {
        var key = change.Key.ToString();
        if (key == LockHolder.Holder.LockKey)
            ApplyLock(change);
        else if (key == LockHolder.Holder.RefusedKey)
            ApplyRefusal(change.Value!);
        else if (key.EndsWith(LockHolder.Holder.DataSuffix, StringComparison.Ordinal))
            ApplyWrite(change.Value!, change.Version);
    }

    private void ApplyLock(Change<Note> change)
    {
        if (change.IsDeleted)
        {
            Holder = null;
            return;
        }

        Assert.True(Holder is null, $"{change.Value} took the lock at {change.Version}, while {Holder} had it");
        Holder = change.Value! with
        {
            Token = long.Parse(change.Version, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture),
        };
        Turns++;
    }

    private void ApplyRefusal(Note note)
    {
        Assert.True(note.Token != Holder?.Token, $"{note} was refused, although it has the lock");
        _refused.Add(note.Token);
    }

    private void ApplyWrite(Note note, string version)
    {
        Assert.True(note.Token >= LastWrite.Token, $"{note} wrote at {version}, after {LastWrite}");
        Assert.True(note with { Stays = false } == Holder, $"{note} wrote at {version}, when the holder was {Holder}");
        (LastWrite, Stayer) = (note, note.Stays ? note : Stayer);
        Writes++;
    }
}
