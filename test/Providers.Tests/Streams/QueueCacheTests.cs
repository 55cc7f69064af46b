using GrainDb.Providers.Cache;
using Orleans.Streams;
using Xunit;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>The rare paths of Orleans' agent, call by call.</summary>
public sealed class QueueCacheTests
{
    private static readonly StreamId Stream = StreamId.Create("notes", "a");

    private readonly QueueCache _cache = new(size: 2);

    [Fact]
    public void Rows_stay_if_the_agent_forgets_their_stream_while_it_asks_for_subscribers()
    {
        var first = Add("a", 1);
        _cache.Tell(remind: false);
        Open(first).Dispose();
        Add("b", 2);
        Assert.Empty(Purge());

        Assert.Equal(["a", "b"], KeysOf(_cache.Tell(remind: true)));
        var cursor = Open(first);
        Assert.Empty(Purge());
        Begin(cursor);
        cursor.Delivered();
        Assert.Equal(["a"], Purge());
    }

    [Fact]
    public void Rows_stay_if_the_agent_takes_their_stream_for_idle_while_a_subscriber_waits_for_values()
    {
        var rows = new[] { Add("a", 1), Add("b", 2), Add("c", 3) };
        _cache.Tell(remind: false);
        var (slow, fast) = (Open(rows[0]), Open(rows[0]));
        foreach (var row in rows)
        {
            Assert.Same(row, Begin(fast).Rows[0]);
            fast.Delivered();
        }

        Assert.Empty(Purge());
        Assert.False(slow.MoveNext());

        slow.Dispose();
        fast.Dispose();

        Assert.Empty(Purge());
        Assert.Equal(["a"], KeysOf(_cache.Tell(remind: true)));
    }

    [Fact]
    public void Rows_go_only_when_the_agent_has_twice_shown_no_interest()
    {
        Add("a", 1);
        _cache.Tell(remind: true);
        Assert.Empty(Purge());

        Add("b", 2);
        _cache.Tell(remind: true);
        Assert.Equal(["a"], Purge());
        _cache.Tell(remind: true);
        Assert.Equal(["b"], Purge());
        Assert.Empty(_cache.Tell(remind: true));
    }

    [Fact]
    public void A_cursor_that_the_agent_did_not_wake_is_recalled_to_it()
    {
        var cursor = Open(null);
        Assert.False(cursor.MoveNext());
        Add("a", 1);
        _cache.Tell(remind: false);

        Assert.Empty(Purge());
        Assert.Empty(_cache.Tell(remind: false));
        Assert.Equal(["a"], KeysOf(_cache.Tell(remind: true)));
    }

    [Fact]
    public void A_delivery_that_the_agent_drops_comes_again()
    {
        var cursor = Open(Add("a", 1));
        Add("b", 2);
        _cache.Tell(remind: false);
        Begin(cursor);

        Assert.Empty(Purge());
        Assert.Equal("a", Begin(cursor).Rows[0].Key);
    }

    [Fact]
    public void A_row_that_a_filter_left_out_goes()
    {
        var cursor = Open(Add("a", 1));
        _cache.Tell(remind: false);

        Assert.True(cursor.MoveNext());

        Assert.Equal(["a"], Purge());
    }

    [Fact]
    public void A_skipped_row_stays_and_its_subscriber_waits_until_it_is_listed()
    {
        var cursor = Open(Add("a", 1));
        Add("b", 2);
        _cache.Tell(remind: false);
        var delivery = Begin(cursor);

        cursor.RecordDeliveryFailure();

        Assert.False(cursor.MoveNext());
        Assert.Empty(Purge());
        Assert.Single(_cache.Skipped).Listing = Task.CompletedTask;
        Assert.Equal([delivery.Rows[0].Key], Purge());
        Assert.Equal("b", Begin(cursor).Rows[0].Key);
    }

    [Fact]
    public void A_full_cache_drops_values_and_no_row()
    {
        var rows = new[] { Add("a", 1), Add("b", 2), Add("c", 3), Add("d", 4) };
        _cache.Tell(remind: false);
        var cursor = Open(rows[0]);

        Assert.Empty(Purge());
        Assert.False(cursor.MoveNext());
        Assert.Equal(rows[..2], _cache.Wanted(_ => true));
        _cache.Loaded(rows[0], value: null);
        _cache.Loaded(rows[1], new(Stream, ["b"], null));
        Assert.Equal("b", Begin(cursor).Rows[0].Key);
    }

    [Fact]
    public void Tokens_have_the_version_and_grow_also_for_rows_that_appear_late()
    {
        var rows = new[] { Add("a", 5, events: 3), Add("b", 5, events: 0), Add("c", 4), Add("d", 6) };

        Assert.Equal(
            [(5L, 0), (5L, 3), (5L, 4), (6L, 0)],
            rows.Select(row => (row.Token.SequenceNumber, row.Token.EventIndex))
        );
    }

    private static List<string> KeysOf(IEnumerable<IBatchContainer> offers) =>
        [.. offers.Cast<Offer>().Select(offer => offer.Row.Key)];

    private static Delivery Begin(Cursor cursor)
    {
        Assert.True(cursor.MoveNext());
        return cursor.Begin([((Offer)cursor.GetCurrent(out _)).Row], Guid.Empty, default);
    }

    private CachedRow Add(string key, long version, int events = 1)
    {
        var row = new CachedRow(key, version, Stream, events) { Value = new(Stream, [key], null) };
        _cache.Add(row);
        return row;
    }

    private Cursor Open(CachedRow? at) => (Cursor)_cache.GetCacheCursor(Stream, at?.Token);

    private List<string> Purge() => _cache.TryPurgeFromCache(out var purged) ? KeysOf(purged) : [];
}
