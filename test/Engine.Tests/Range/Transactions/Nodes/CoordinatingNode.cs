using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Engine.Tests.Transactions.Nodes;

/// <summary>A node whose coordinators call the ranges through <see cref="Reach"/>.</summary>
internal sealed record CoordinatingNode(NodeProcess Host, CoordinatorContext Context, TappedRanges Reach)
{
    public SimulatedProcess Process => Host.Process;

    public TimeProvider Time => Host.Time;

    public string Name => Host.Name;

    public static CoordinatingNode On(NodeProcess node)
    {
        var reach = new TappedRanges(node.Requests.Ranges, node.Process);
        var context = node.Requests.Context with
        {
            Ranges = reach,
            Resolutions = new ResolutionQueue(reach.ResolveAsync, node.Calls.Scheduler.Schedule, node.Time),
            MaxValueBytes = KeyLimits.DefaultMaxValueBytes,
            UnreachableRegionOf = range => reach.IsCutOff(range) ? "us" : null,
        };
        return new(node, context, reach);
    }

    public TransactionCoordinator Begin(
        IsolationLevel? isolation = IsolationLevel.Snapshot,
        bool readOnly = false,
        Timestamp asOf = default,
        TimeSpan? duration = null
    ) => new(Context, Context.NewId(), new(isolation, readOnly, asOf, duration ?? TransactionLimits.DefaultDuration));

    /// <summary>One that only reads, as the product begins it.</summary>
    public async Task<TransactionCoordinator> BeginReadOnlyAsync(IsolationLevel isolation)
    {
        var options = new TransactionOptions(
            isolation,
            ReadOnly: true,
            Timestamp.Zero,
            TransactionLimits.DefaultDuration
        );
        options = await PresentSnapshot.NameAsync(Context, options, CancellationToken.None);
        return new(Context, Context.NewId(), options);
    }
}
