using System.Diagnostics;
using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.Server.Backend;
using Errors = GrainDb.Interfaces.Errors;

namespace GrainDb.Providers.Tests;

/// <summary>Many calls of a silo wait for a range of its own node.</summary>
public sealed class OwnNodeRetryTests(Hosts hosts)
{
    private const int Calls = 500;

    [Fact]
    public async Task Each_of_many_calls_makes_about_two_attempts()
    {
        var node = new NodeAccess(hosts[Way.OwnNode], TimeSpan.FromSeconds(2));
        var away = Errors.Failure.NotApplied(Errors.ErrorCode.Unavailable, "away");
        var (attempts, clock) = (0, Stopwatch.StartNew());

        await Task.WhenAll(Enumerable.Range(0, Calls).Select(_ => Assert.ThrowsAsync<GrainDbException>(CallAsync)));

        var tokens = RetryBudget.MostTokens + (RetryBudget.TokensPerSecond * clock.Elapsed.TotalSeconds);
        Assert.InRange(attempts, Calls + 1, (2 * Calls) + tokens);

        Task CallAsync() => node.CallAsync(new("get"), AttemptAsync, TestContext.Current.CancellationToken);

        ValueTask<int> AttemptAsync(TimeSpan left)
        {
            Interlocked.Increment(ref attempts);
            throw new Errors.GrainDbException(away);
        }
    }
}
