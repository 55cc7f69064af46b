namespace GrainDb.Interfaces.Regions;

/// <summary>Shows the regions of the database as one node sees them.</summary>
public interface IRegions
{
    /// <summary>
    /// Returns the regions that have nodes, in the order in which they joined. It uses the last known catalog, so it
    /// also answers in a region that is cut off.
    /// </summary>
    /// <exception cref="Errors.GrainDbException">The node knows no catalog yet.</exception>
    Task<IReadOnlyList<RegionStatus>> GetRegionsAsync(CancellationToken cancellationToken);
}

/// <summary>One region.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Nodes">Its nodes, by name.</param>
/// <param name="IsWitness">Whether it has only witnesses.</param>
/// <param name="IsOwn">Whether the node that answers is in it.</param>
/// <param name="WhyNoFailover">
/// Why its keyspaces could not go to another region if it were lost; null if they could.
/// </param>
/// <param name="Readers">The readers in this region, by the home of their ranges.</param>
public sealed record RegionStatus(
    string Name,
    IReadOnlyList<RegionNode> Nodes,
    bool IsWitness,
    bool IsOwn,
    string? WhyNoFailover,
    IReadOnlyList<ReaderLag> Readers
)
{
    /// <summary>Whether any of its nodes is up.</summary>
    public bool IsReachable => Nodes.Any(node => node.Live);
}

/// <summary>A node of a region.</summary>
/// <param name="Name">Its stable name.</param>
/// <param name="Live">Whether it is up, as the node that answers sees it.</param>
public sealed record RegionNode(string Name, bool Live);

/// <summary>How far the readers of one region are behind one home.</summary>
/// <param name="From">The home.</param>
/// <param name="Ranges">The number of ranges with a reader.</param>
/// <param name="UpTo">
/// The newest snapshot that all these readers can serve; zero if one of them has none, or does not answer.
/// </param>
/// <param name="Age">The age of that snapshot; null if there is none.</param>
/// <param name="Records">
/// Records of the leaders that the readers have not applied; null if a leader or a reader does not answer.
/// </param>
public sealed record ReaderLag(string From, int Ranges, Keys.Timestamp UpTo, TimeSpan? Age, long? Records);
