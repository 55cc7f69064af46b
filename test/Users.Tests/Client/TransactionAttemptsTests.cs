using GrainDb.Client.Core.Transactions;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>
/// What attempts claim. Each letter is a key, and x to z are in a second keyspace. A capital one is claimed as shared.
/// </summary>
public sealed class TransactionAttemptsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly DelegatePace _pace = new();
    private readonly List<bool> _hasPaused = [];

    /// <summary>Each lost attempt is its reads, its writes and the keys of its conflict. A star is a scan.</summary>
    [Theory]
    [InlineData("", "ab,ab,b", "ba")]
    [InlineData("", "ab,,a", "AB")]
    [InlineData("", "ab,ab,b ab,,a", "ab")]
    [InlineData("", "cs,so,s", "s")]
    [InlineData("s", "os,os,s", "s")]
    [InlineData("", ",ab,a ,ab,b", "ba")]
    [InlineData("", "k,k,k l,l,k", "l")]
    [InlineData("", "p,o,p", "P")]
    [InlineData("", "p,o,p p,p,p", "p")]
    [InlineData("", "ax,ax,x", "xa")]
    [InlineData("n", "k,k,n", "")]
    [InlineData("n", "*,k,n", "N")]
    [InlineData("x", "*,k,x", "")]
    [InlineData("n", "k,k,n nk,nk,k", "kn")]
    public async Task The_next_attempt_claims_the_busy_keys_as_they_were_used(
        string named,
        string lost,
        string claim
    ) => Assert.Equal(claim, await ClaimAfterAsync(named, lost));

    [Fact]
    public async Task A_key_that_was_only_read_is_shared_also_beside_many_writes() =>
        Assert.Equal("P", await ClaimAfterAsync("", "p,0123456789abcdefghij,p"));

    [Theory]
    [InlineData("", 999, "k")]
    [InlineData("", 1000, null)]
    [InlineData("k", 1500, null)]
    public async Task A_delegate_that_would_outlast_its_claim_makes_none(string named, int milliseconds, string? claim)
    {
        Assert.Equal(claim, await ClaimAfterAsync(named, "k,k,k", TimeSpan.FromMilliseconds(milliseconds)));
        Assert.Equal([claim is null], _hasPaused);
    }

    [Theory]
    [InlineData("", true, 3)]
    [InlineData("", false, 0)]
    [InlineData(null, true, 0)]
    public async Task Only_an_attempt_that_will_queue_needs_no_pause(string? named, bool canQueue, int atOnce)
    {
        await ClaimAfterAsync(named, "k,k,k k,k,k k,k,k k,k,k", canQueue: canQueue);
        Assert.Equal(Enumerable.Range(0, 4).Select(lost => lost >= atOnce), _hasPaused);
    }

    [Fact]
    public async Task A_delegate_that_names_its_keys_tells_how_long_its_last_call_took()
    {
        var (first, slow) = (NewAttempts("k"), TimeSpan.FromMilliseconds(200));
        Assert.Equal(TimeSpan.Zero, first.Claim!.LastDuration);

        await first.RunAsync<bool, IOException>(
            () =>
            {
                first.NoteBegin(couldQueue: true);
                _time.Advance(slow);
                return Task.FromResult(true);
            },
            _ => false,
            _ => null,
            (_, _) => Task.CompletedTask
        );

        Assert.Equal(
            (slow, TimeSpan.Zero),
            (NewAttempts("l").Claim!.LastDuration, NewAttempts("").Claim!.LastDuration)
        );
    }

    [Fact]
    public void An_attempt_that_may_be_the_last_does_not_give_way() =>
        Assert.Null(new TransactionAttempts<char>([], TimeSpan.FromSeconds(1), _ => "", () => _pace, _time).Claim);

    private TransactionAttempts<char> NewAttempts(string? named) =>
        new(named, Hanging.Limit, key => key < 'x' ? "first" : "second", () => _pace, _time);

    private Task<string?> ClaimAfterAsync(string? named, string lost, TimeSpan each = default, bool canQueue = true)
    {
        var attempts = NewAttempts(named);
        var script = new Queue<string>(lost.Split(' '));
        return attempts.RunAsync<string?, IOException>(
            AttemptAsync,
            _ => true,
            conflict => conflict.Message,
            PauseAsync
        );

        Task<string?> AttemptAsync()
        {
            if (!script.TryDequeue(out var next))
                return Task.FromResult(
                    attempts.Claim is { } claim
                        ? string.Concat(
                            claim.Keys.Select(key => key.IsShared ? char.ToUpperInvariant(key.Key) : key.Key)
                        )
                        : null
                );
            attempts.NoteBegin(canQueue);
            var keys = next.Split(',');
            if (keys[0] == "*")
                attempts.NoteScan("first");
            else
                keys[0].ToList().ForEach(key => attempts.Note(key, isWritten: false));
            keys[1].ToList().ForEach(key => attempts.Note(key, isWritten: true));
            _time.Advance(each);
            throw new IOException(keys[2]);
        }

        Task PauseAsync(IOException failure, TimeSpan pause)
        {
            _hasPaused.Add(pause > TimeSpan.Zero);
            return Task.CompletedTask;
        }
    }
}
