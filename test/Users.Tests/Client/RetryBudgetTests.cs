using System.Net;
using System.Text;
using GrainDb.Client.Core;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>Many calls wait for a region, in virtual time.</summary>
public sealed class RetryBudgetTests : IDisposable
{
    private const int Calls = 1000;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);

    private readonly FakeTimeProvider _time = new();
    private readonly Node _node = new();
    private readonly Transport _transport;

    public RetryBudgetTests() =>
        _transport = new(new GrainDbClientOptions { Endpoints = ["http://one"], PreferNearest = false }, _node, _time)
        {
            Delay = (pause, token) => Task.Delay(pause, _time, token),
        };

    public void Dispose() => _transport.Dispose();

    [Fact]
    public Task Each_of_many_calls_makes_about_two_attempts() =>
        RunAsync(() =>
        {
            var calls = Start("/away");
            Pass(seconds: 10);

            Assert.All(calls, call => Assert.IsType<GrainDbException>(call.Exception?.InnerException));
            var budget = RetryBudget.MostTokens + (10 * RetryBudget.TokensPerSecond);
            Assert.InRange(_node.Requests, 2 * Calls, (2 * Calls) + budget);
        });

    [Fact]
    public Task All_calls_soon_follow_the_end_of_an_outage() =>
        RunAsync(() =>
        {
            var calls = Start("/away");
            Pass(seconds: 3);

            _node.Back = "/away";
            Pass(seconds: 3);

            Assert.All(calls, call => Assert.True(call.IsCompletedSuccessfully));
        });

    [Fact]
    public Task A_short_outage_fails_no_call_while_a_long_one_uses_up_the_budget() =>
        RunAsync(() =>
        {
            var (_, calls) = (Start("/lost"), Start("/away"));
            Pass(seconds: 6);

            _node.Back = "/away";
            Pass(seconds: 4);

            Assert.All(calls, call => Assert.True(call.IsCompletedSuccessfully));
        });

    [Fact]
    public Task The_renewal_of_a_lease_is_retried_while_another_outage_uses_up_the_budget() =>
        RunAsync(() =>
        {
            _ = Start("/lost");
            var renewals = Enumerable
                .Range(0, 200)
                .Select(_ => _transport.SendAsync(HttpLeases.Renew("a"), CancellationToken.None))
                .ToList();
            Pass(seconds: 3);

            _node.Back = "/v1/leases/a/renew";
            Pass(seconds: 2);

            Assert.All(renewals, renewal => Assert.True(renewal.IsCompletedSuccessfully));
        });

    [Theory]
    [InlineData("unavailable", null)]
    [InlineData("overloaded", 250)]
    public void Only_a_success_after_an_outage_gives_tokens_and_a_call_without_one_does_not_poll(string code, int? wait)
    {
        var budget = new RetryBudget(_time);
        var away = new Failure("unavailable", Outcome.NotApplied, "away");
        for (var token = 0; token < RetryBudget.MostTokens; token++)
            Assert.Null(FurtherPause());

        budget.NoteEnd(new(code, Outcome.NotApplied, "earlier"), failure: null);

        Assert.Equal(wait, FurtherPause()?.Milliseconds);

        TimeSpan? FurtherPause() => budget.FurtherPause(away, Tick, _transport.Timeout, _transport.Timeout);
    }

    /// <summary>Without the test's synchronization context, a timer runs its call before the time goes on.</summary>
    private static Task RunAsync(Action test) => Task.Run(test, TestContext.Current.CancellationToken);

    private List<Task<Answer>> Start(string path) =>
        [
            .. Enumerable
                .Range(0, Calls)
                .Select(_ => _transport.SendAsync(Call.Harmless(HttpMethod.Get, path), CancellationToken.None)),
        ];

    private void Pass(int seconds)
    {
        for (var passed = TimeSpan.Zero; passed.TotalSeconds < seconds; passed += Tick)
            _time.Advance(Tick);
    }

    private sealed class Node : HttpMessageHandler
    {
        private const string Unreachable = """{"code":"region_unreachable","outcome":"notApplied","retryable":true}""";

        public int Requests { get; private set; }

        /// <summary>The only path that is served.</summary>
        public string? Back { get; set; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Requests++;
            return Task.FromResult(
                request.RequestUri!.AbsolutePath == Back
                    ? new HttpResponseMessage(HttpStatusCode.OK)
                    : new HttpResponseMessage(HttpStatusCode.ServiceUnavailable)
                    {
                        Headers = { { "Retry-After", "1" } },
                        Content = new StringContent(Unreachable, Encoding.UTF8, "application/problem+json"),
                    }
            );
        }
    }
}
