namespace GrainDb.Engine.Runs;

/// <summary>
/// A read under the gate needs the disk. It is an exception so that no caller can take it for an absent key. The caller
/// leaves the gate, fetches, and begins again with all its checks. So it must read before it changes anything.
/// </summary>
#pragma warning disable CA1064 // it never leaves the engine
internal sealed class FetchNeededException(params LayerQuery[] queries) : Exception("the versions are not in memory")
#pragma warning restore CA1064
{
    public LayerQuery[] Queries => queries;
}
