using System.Runtime.InteropServices;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Hosts;

/// <summary>
/// The node keeps its keys and values in memory that all readers share, so its client copies them both ways. The silo
/// is the only one of its database, so no network copies them in the client's place.
/// </summary>
[Collection(nameof(Databases))]
public sealed class SharedMemoryTests(Databases databases)
{
    private static readonly Blob Value = new("""{"n":1}"""u8.ToArray(), "application/json");

    private readonly GrainDbClient _db = databases.InSilo;
    private readonly Keyspace<Blob> _blobs = databases.InSilo.Keyspace("default");
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private string Key => $"{_prefix}key";

    private KeyRange Range => KeyRange.Prefix(_prefix);

    [Theory]
    [InlineData("put")]
    [InlineData("update")]
    [InlineData("leased")]
    [InlineData("many")]
    [InlineData("request")]
    [InlineData("interactive")]
    public async Task A_writer_that_reuses_its_arrays_changes_nothing_stored(string way)
    {
        var (key, value) = (new Key(Key), Value with { Bytes = Value.Bytes.ToArray() });
        var from = await _blobs.PutAsync(_prefix[..^1], "", null, Ending);
        await using var lease = await _db.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);

        await (
            way switch
            {
                "put" => _blobs.PutAsync(key, value, null, Ending),
                "update" => _blobs.UpdateAsync(key, _ => value, null, Ending),
                "leased" => _blobs.With(lease).PutAsync(key, value, null, Ending),
                "many" => _blobs.PutManyAsync([(key, value)], null, Ending),
                "request" => _db.TransactAsync(new TransactionRequest().Put(_blobs, key, value), Ending),
                _ => _db.TransactAsync(
                    async txn =>
                    {
                        await txn.PutAsync(_blobs, key, value, null, Ending);
                        Overwrite(key, value); // before the commit
                    },
                    cancellationToken: Ending
                ),
            }
        );
        Overwrite(key, value);

        await AssertIntactAsync(from);
    }

    [Theory]
    [InlineData("get")]
    [InlineData("get in a session")]
    [InlineData("many")]
    [InlineData("scan")]
    [InlineData("keys")]
    [InlineData("query")]
    [InlineData("history")]
    [InlineData("watch")]
    [InlineData("request")]
    [InlineData("interactive get")]
    [InlineData("interactive scan")]
    public async Task A_reader_that_overwrites_what_it_got_changes_nothing_stored(string way)
    {
        var from = await _blobs.PutAsync(_prefix[..^1], "", null, Ending);
        await _blobs.PutAsync(Key, Value with { Bytes = Value.Bytes.ToArray() }, null, Ending);

        var (key, value) = await ReadAsync(way, from);
        Assert.Equal((new Key(Key), Value), (key, value));
        Overwrite(key, value);

        await AssertIntactAsync(from);
    }

    private static void Overwrite(Key key, Blob value)
    {
        MemoryMarshal.AsMemory(key.Bytes).Span[^1] = (byte)'!';
        MemoryMarshal.AsMemory(value.Bytes).Span.Clear();
    }

    private async Task<(Key Key, Blob Value)> ReadAsync(string way, string from)
    {
        switch (way)
        {
            case "keys":
                var key = await _blobs.ScanKeysAsync(Range, Ending).SingleAsync(Ending);
                return (key, Value with { Bytes = Value.Bytes.ToArray() });
            case "history":
                return (Key, (await _blobs.HistoryAsync(Key, Ending).SingleAsync(Ending)).Value);
            case "watch":
                var change = await _blobs.WatchAsync(_prefix, from, Ending).FirstAsync(Ending);
                return (change.Key, change.Value);
        }

        var entry = way switch
        {
            "get" => await _blobs.GetAsync(Key, Ending),
            "get in a session" => await _blobs.In(new Session()).GetAsync(Key, Ending),
            "many" => (await _blobs.GetManyAsync([Key], Ending))[0],
            "scan" => await _blobs.ScanAsync(Range).SingleAsync(Ending),
            "query" => await _blobs.Query(_prefix).SingleAsync(Ending),
            "request" => (await _db.TransactAsync(new TransactionRequest().Read(_blobs, Key), Ending)).Get(_blobs, Key),
            "interactive get" => await _db.TransactAsync(txn => txn.GetAsync(_blobs, Key, Ending), null, Ending),
            _ => await _db.TransactAsync(
                txn => txn.ScanAsync(_blobs, Range).SingleAsync(Ending).AsTask(),
                null,
                Ending
            ),
        };
        return (entry!.Key, entry.Value);
    }

    /// <summary>The change feed has its own memory.</summary>
    private async Task AssertIntactAsync(string from)
    {
        Assert.Equal((new Key(Key), Value), await ReadAsync("scan", from));
        Assert.Equal((new Key(Key), Value), await ReadAsync("watch", from));
    }
}
