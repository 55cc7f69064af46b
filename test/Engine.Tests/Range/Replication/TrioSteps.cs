using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>Steps that tests take with a <see cref="ReplicaTrio"/>.</summary>
internal static class TrioSteps
{
    public static RangeLeader Start(ReplicaTrio trio, string node)
    {
        var leader = trio.NewLeader(node);
        Assert.Null(trio.Run(leader.StartAsync()));
        return leader;
    }

    public static async Task<bool> HandOver(RangeLeader leader, string heir)
    {
        await leader.HandOverAsync(heir);
        return true;
    }

    public static async Task<bool> Dispose(RangeLeader leader)
    {
        await leader.DisposeAsync();
        return true;
    }

    public static WriteResult Write(ReplicaTrio trio, RangeLeader leader, string key, string value) =>
        trio.Run(trio.Begin(leader, RangeRig.Put(key, value)));

    public static string? Read(ReplicaTrio trio, RangeLeader leader, string key)
    {
        var result = trio.Run(trio.BeginRead(leader, key));
        Assert.Null(result.Failure);
        return result.Found ? Encoding.UTF8.GetString(result.Value.Span) : null;
    }
}
