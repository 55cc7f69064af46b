using GrainDb.Client.Core;

namespace GrainDb.Client;

/// <summary>
/// What a read may see. Weaker levels are served by the nearest replica. Transactions and watches do not use it.
/// </summary>
public sealed class ReadLevel
{
    private ReadLevel(string? header) => Header = header;

    /// <summary>Everything that was acknowledged before the read. The default.</summary>
    public static ReadLevel Linearizable { get; } = new(null);

    /// <summary>Something that was committed once.</summary>
    public static ReadLevel Eventual { get; } = new("eventual");

    internal static ReadLevel Session { get; } = new("session");

    /// <summary>The value of <c>GrainDb-Consistency</c>; null to send none.</summary>
    internal string? Header { get; }

    /// <summary>
    /// Nothing older than a given age. If the nearest replica cannot guarantee that, the leader responds.
    /// </summary>
    /// <param name="age">From zero to a day.</param>
    public static ReadLevel NotOlderThan(TimeSpan age) =>
        new($"bounded;max-staleness-ms={Durations.Milliseconds(age)}");

    /// <inheritdoc/>
    public override string ToString() => Header ?? "linearizable";
}
