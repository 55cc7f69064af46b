namespace GrainDb.Engine.Control;

/// <summary>What <see cref="NodeHealth"/> learns.</summary>
internal abstract record HealthInput
{
    /// <summary>The membership table or a link to another region has changed.</summary>
    /// <param name="Up">The nodes that are up, each with its instance: a text that differs after every restart.</param>
    /// <param name="Remote">The nodes of other regions. Their links watch them, so they get no pings.</param>
    /// <param name="CutOff">Those of them in whose region no node answers, each with that region.</param>
    public sealed record Membership(
        IReadOnlyDictionary<string, string> Up,
        IReadOnlySet<string> Remote,
        IReadOnlyDictionary<string, string> CutOff
    ) : HealthInput;

    /// <summary>The members of the database by the catalog, and those of them that it lists as lost.</summary>
    public sealed record Members(IReadOnlyCollection<string> All, IReadOnlySet<string> Lost) : HealthInput;

    /// <summary><see cref="ControlOptions.PingInterval"/> has passed since the last round.</summary>
    public sealed record PingRound : HealthInput;

    /// <summary>A ping was answered, or has failed.</summary>
    public sealed record PingEnded(NodePing Ping, bool IsAnswered) : HealthInput;

    /// <summary>A node is about to stop. It stays a member for a moment, and then drops the calls to it.</summary>
    public sealed record StopNotice(string Node) : HealthInput;

    /// <summary>The wall clocks of these nodes are wrong, and no others.</summary>
    public sealed record WrongClocks(IReadOnlyCollection<string> Nodes) : HealthInput;
}

/// <summary>The driver calls this node, and reports <see cref="HealthInput.PingEnded"/> in any case.</summary>
internal sealed record NodePing(string Node, string Instance);
