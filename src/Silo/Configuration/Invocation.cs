namespace GrainDb.Silo.Configuration;

/// <summary>The command that the command line names.</summary>
public abstract record Invocation
{
    private Invocation() { }

    /// <summary>Run the server, as an embedded cluster or as one node.</summary>
    /// <param name="Settings">Text of the settings on the command line, by key.</param>
    /// <param name="ConfigFile">The file of <c>--config</c>.</param>
    public sealed record Serve(IReadOnlyDictionary<string, string> Settings, string? ConfigFile) : Invocation;

    /// <summary>
    /// Prepare a new database, or change a node of an existing one over to the cluster's own membership.
    /// </summary>
    /// <param name="Where">Names the data directory, and for a change the node.</param>
    /// <param name="IsMigration">Whether the database exists.</param>
    public sealed record Found(Serve Where, bool IsMigration) : Invocation;

    /// <summary>Recover the catalog on a stopped node.</summary>
    /// <param name="Where">Names the data directory and the node.</param>
    /// <param name="Lost">The nodes that will not return.</param>
    /// <param name="Plan">The plan of a preview; null for the preview.</param>
    public sealed record RecoverCatalog(Serve Where, IReadOnlyList<string> Lost, string? Plan) : Invocation;

    public sealed record InspectWal(string Directory) : Invocation;

    public sealed record VerifyWal(string Directory) : Invocation;

    public sealed record ReplayWal(string Directory) : Invocation;

    public sealed record ShowHelp : Invocation;

    public sealed record ShowVersion : Invocation;
}
