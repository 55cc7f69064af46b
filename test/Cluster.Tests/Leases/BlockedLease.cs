using System.Reflection;
using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Cluster.Tests.Leases;

/// <summary>The real ranges, but the list of one lease cannot be read, as behind an undecided put.</summary>
#pragma warning disable CA1852 // A dispatch proxy's base must be open: the proxy derives from it.
internal class BlockedLease : DispatchProxy
#pragma warning restore CA1852
{
    public ILeaseRanges Ranges { get; set; } = null!;

    public byte[]? Head { get; set; }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        Head is not null && args is [_, ScanQuery query, ..] && query.Start.Span.SequenceEqual(Head)
            ? new ValueTask<ScanResult>(ScanResult.Failed(Failure.NotApplied(ErrorCode.Unavailable, "undecided")))
            : targetMethod!.Invoke(Ranges, BindingFlags.DoNotWrapExceptions, null, args, null);
}
