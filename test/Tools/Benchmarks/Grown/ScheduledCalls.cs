using System.Collections.Concurrent;
using System.Diagnostics;
using GrainDb.Client;
using Npgsql;

namespace GrainDb.Benchmarks.Grown;

/// <summary>
/// Makes calls on a fixed schedule, however many are still under way. A call's time counts from when it was due, so a
/// stall shows in every call that it delays.
/// </summary>
internal sealed class ScheduledCalls
{
    /// <summary>Longer than the time limit of a call, so only a call of many requests stays unanswered.</summary>
    private static readonly TimeSpan LastAnswers = TimeSpan.FromSeconds(15);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ConcurrentQueue<Call> _calls = new();
    private readonly Task<List<Task>> _schedule;
    private volatile bool _isStopped;

    /// <param name="rate">Calls a second.</param>
    /// <param name="choose">Gives the kind of the call with this number, and its work.</param>
    public ScheduledCalls(int rate, Func<int, (string Kind, Func<Task> Work)> choose) =>
        _schedule = Task.Factory.StartNew(
            () => KeepSchedule(rate, choose),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    public TimeSpan Now => _clock.Elapsed;

    /// <summary>The error code, or the next best name for a failure.</summary>
    public static string CodeOf(Exception failure) =>
        failure switch
        {
            GrainDbException refused => refused.Code,
            PostgresException refused => refused.SqlState,
            NpgsqlException { InnerException: TimeoutException } => "timeout",
            InvalidDataException => "wrong_answer",
            _ => failure.GetType().Name,
        };

    public async Task<List<Call>> StopAsync()
    {
        _isStopped = true;
        await Task.WhenAny(Task.WhenAll(await _schedule), Task.Delay(LastAnswers));
        return [.. _calls.Select(call => call.Took is null ? call with { Took = Now - call.Due } : call)];
    }

    private List<Task> KeepSchedule(int rate, Func<int, (string Kind, Func<Task> Work)> choose)
    {
        var begun = new List<Task>();
        for (var number = 0; !_isStopped; number++)
        {
            var due = TimeSpan.FromSeconds((double)number / rate);
            while (Now < due)
                Thread.Sleep(1);
            var (kind, work) = choose(number);
            var call = new Call(kind, due);
            _calls.Enqueue(call);
            begun.Add(Task.Run(() => RunAsync(call, work)));
        }

        return begun;
    }

    private async Task RunAsync(Call call, Func<Task> work)
    {
        try
        {
            await work();
            call.Failure = null;
        }
        catch (Exception failure)
        {
            call.Failure = CodeOf(failure);
        }

        call.Took = Now - call.Due;
    }

    internal sealed record Call(string Kind, TimeSpan Due)
    {
        public TimeSpan? Took { get; set; }

        public string? Failure { get; set; } = "unanswered";
    }
}
