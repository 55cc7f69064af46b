using System.Text;
using GrainDb.Histories;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Transactions;

/// <summary>The scenario <see cref="Scenario.GivenUp"/>.</summary>
internal sealed partial class TransactionClient
{
    /// <summary>Longer than it takes to give a transaction up, to split its range, and to lead the new one.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(8);

    private int _givenUp;

    /// <summary>
    /// Its coordinator stands still before it hears of the commit. The client has the transaction given up, and the
    /// range is split. Then the coordinator goes on, and finds the new range.
    /// </summary>
    private async Task GivenUpAsync()
    {
        var key = _cluster.Data.Areas[0].Key($"g{_process.Name}-{++_givenUp:00}");
        var (node, other) = (_cluster.Machines[^1], AnyNode());
        var session = await TransactionSession.BeginAsync(
            _cluster,
            _process,
            node,
            Recorder.Others,
            AnyLevel(),
            readOnly: false
        );
        if (!session.IsSound || node == other)
            return;
        session.Write(key, Recorder.NextValue());
        node.Process.Pause(LongPause);
        var resumes = _cluster.World.Now + LongPause.Ticks;
        await session.CommitAsync();
        if (_random.Next(2) == 0)
        {
            Splitter.Insist(_cluster, _cluster.Data.RangeOf(key), Encoding.UTF8.GetBytes(key)); // during the search
            await Task.Delay(TimeSpan.FromMilliseconds(_random.Next(500)), _clock);
        }

        for (var attempts = 3; attempts > 0 && session.Outcome == OperationOutcome.Unknown; attempts--)
            await session.GiveUpAsync(other);
        if (session.Outcome == OperationOutcome.NotApplied)
            Splitter.Insist(_cluster, _cluster.Data.RangeOf(key), Encoding.UTF8.GetBytes(key));
        await Task.Delay(new TimeSpan(Math.Max(0, resumes - _cluster.World.Now)) + TimeSpan.FromSeconds(1), _clock);
        Recorder.Finish(session.Finish());
    }
}
