namespace GrainDb.Grains.Placement.Links;

/// <summary>
/// What the host knows of other regions, and its way to their nodes. The host authenticates both ends of a connection.
/// </summary>
internal interface IRegionNetwork
{
    /// <summary>The nodes of other regions, each with its region. Asked several times a second.</summary>
    IReadOnlyDictionary<string, string> Nodes { get; }

    /// <summary>A node that answers nothing for this long counts as down until it answers again.</summary>
    TimeSpan Silence => TimeSpan.FromMilliseconds(700);

    /// <summary>
    /// False if all regions start and stop together and nothing lies between them. A starting node then waits for all
    /// of its links.
    /// </summary>
    bool CanBeCut => true;

    /// <summary>How long each message is held back, so that one machine can show what distance costs.</summary>
    TimeSpan Delay => TimeSpan.Zero;

    /// <summary>
    /// Opens a connection. The other node's host passes its end to the function that <see cref="Listen"/> gave it.
    /// </summary>
    Task<Stream> ConnectAsync(string node, CancellationToken cancellationToken);

    /// <summary>
    /// Passes connections from other regions to a function, until the result is disposed. The host closes a connection
    /// when its task has ended.
    /// </summary>
    IDisposable Listen(Func<Stream, Task> serve);
}
