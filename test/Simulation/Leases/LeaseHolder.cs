using System.Text;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Leases;

/// <summary>
/// A program with one lease. A punctual one renews at a third of the time to live, and must never lose its lease. The
/// others renew at about the moment at which the reaper ends it.
/// </summary>
internal sealed class LeaseHolder(
    SimulatedProcess process,
    LeaseDatabase database,
    LeaseCalls calls,
    TimeProvider time,
    Random random
)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private readonly LeaseOperations _operations = new(calls);
    private readonly LeasedWrites _writes = new(
        calls,
        static _ => LeaseDatabase.Leases,
        LeaseDatabase.MaxKeys,
        static () => true,
        time
    );

    public int Renewals { get; private set; }

    public int Refusals { get; private set; }

    private TimeBudget Budget => new(time, TimeSpan.FromSeconds(10));

    public async Task RunAsync(int number)
    {
        var timeToLive = TimeSpan.FromSeconds(random.Next(2, 5));
        var id = FormattableString.Invariant($"{(int)timeToLive.TotalMilliseconds:x6}{number:x26}");
        if ((await _operations.GrantAsync(LeaseDatabase.Leases, id, null, Budget, default)).Failure is not null)
            return;
        var name = LeaseRows.Of(LeaseDatabase.Leases, id).Name;
        process.Start(() => RenewAsync(id, name, timeToLive, isPunctual: random.Next(3) > 0));
        process.Start(() => PutAsync(id, name));
        process.Start(() => PutAsync(id, name));
        await Task.Delay(TimeSpan.FromSeconds(12) * random.NextDouble(), time);
        if (random.Next(3) > 0)
        {
            process.Die();
            return;
        }

        database.Released.Add(name);
        var failure = await _operations.EndAsync(LeaseDatabase.Leases, id, Budget, default);
        if (failure is null && database.Leftovers.Any(row => row.Contains(name, StringComparison.Ordinal)))
            process.World.Fail($"the end of lease {name} is acknowledged, and it has rows");
        await Task.Delay(timeToLive, time); // its renewals and puts must be refused now
        process.Die();
    }

    private async Task RenewAsync(string id, string name, TimeSpan timeToLive, bool isPunctual)
    {
        while (true)
        {
            await Task.Delay(
                isPunctual ? timeToLive / 3 : timeToLive + (ReaperDriver.Interval * 2 * random.NextDouble()),
                time
            );
            Failure? failure;
            while (
                (failure = (await _operations.RenewAsync(LeaseDatabase.Leases, id, Budget, default)).Failure)
                    is { Code: not ErrorCode.LeaseEnded }
            )
                await Task.Delay(RetryPause, time);
            if (failure is not null && isPunctual && !database.Released.Contains(name))
                process.World.Fail($"lease {name} has ended although its holder renewed it in time");
            if (failure is not null)
                return;
            Renewals++;
        }
    }

    /// <summary>Takes keys as locks, takes them from other leases, and writes them without a lease.</summary>
    private async Task PutAsync(string id, string name)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(2) * random.NextDouble(), time);
            var keyspace = LeaseRun.Keyspaces[random.Next(LeaseRun.Keyspaces.Count)];
            byte[] key = [(byte)('a' + random.Next(12))];
            var condition = new WriteCondition(
                random.Next(2) == 0 ? ConditionKind.NotExists : ConditionKind.None,
                default
            );
            var put = new KeyWrite(key, WriteKind.Put, Encoding.ASCII.GetBytes(name), "", condition, TimeToLive: null);
            var result =
                random.Next(6) == 0
                    ? await calls.WriteAsync(
                        keyspace,
                        [put with { Value = default, Condition = default }],
                        null,
                        Budget,
                        default
                    )
                    : await _writes.PutAsync(id, keyspace, put, null, Budget, default);
            Refusals += result.Failure?.Code is ErrorCode.LeaseEnded or ErrorCode.InvalidRequest ? 1 : 0;
        }
    }
}
