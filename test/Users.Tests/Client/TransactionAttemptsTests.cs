extern alias client;

using client::GrainDb.Shared;

namespace GrainDb.Client.Tests;

/// <summary>What attempts claim. Each letter is a key.</summary>
public sealed class TransactionAttemptsTests
{
    /// <summary>Each attempt is its reads, its writes and the keys of its conflict.</summary>
    [Theory]
    [InlineData("", "ab,ab,b", "ba")]
    [InlineData("", "ab,,a", "ab")]
    [InlineData("", "cs,so,s", "s")]
    [InlineData("s", "os,os,s", "s")]
    [InlineData("", ",ab,a ,ab,b", "ba")]
    [InlineData("", "k,k,k l,l,k", "l")]
    public async Task The_next_attempt_claims_the_busy_keys_that_are_still_used(string named, string lost, string claim)
    {
        var attempts = new TransactionAttempts<char>(named, Hanging.Limit) { AreClaimsTaken = true };
        var script = new Queue<string>(lost.Split(' '));

        Assert.Equal(
            claim,
            await attempts.RunAsync<string, IOException>(
                AttemptAsync,
                _ => true,
                conflict => conflict.Message,
                (_, pause) => Task.Delay(pause)
            )
        );

        Task<string> AttemptAsync()
        {
            if (!script.TryDequeue(out var next))
                return Task.FromResult(new string(attempts.Claim));
            var keys = next.Split(',');
            keys[0].ToList().ForEach(key => attempts.Note(key, isWritten: false));
            keys[1].ToList().ForEach(key => attempts.Note(key, isWritten: true));
            throw new IOException(keys[2]);
        }
    }

    [Fact]
    public void An_attempt_that_may_be_the_last_does_not_give_way() =>
        Assert.Null(new TransactionAttempts<char>([], TimeSpan.FromSeconds(1)).SentClaim);
}
