using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Data;

/// <summary>The option <c>--level</c>: for how many replicas of an eventual keyspace a verb waits.</summary>
internal static class LevelOption
{
    public static Option<string> Create()
    {
        var option = OptionTypes.Text("--level", "LEVEL", "In an eventual keyspace: one, quorum, all, local or each.");
        option.AcceptOnlyFromAmong("one", "quorum", "all", "local", "each");
        return option;
    }

    /// <summary>Returns the level that was given; null for none.</summary>
    /// <exception cref="VerbException">A level was given, and the keyspace is strong.</exception>
    public static async Task<EventualLevel?> ReadLevelAsync(
        this VerbContext context,
        Option<string> option,
        string keyspace,
        CancellationToken cancellationToken
    ) =>
        context.ParseLevel(option) is not { } level ? null
        : await context.Connection.IsEventualAsync(keyspace, cancellationToken) ? level
        : throw NotForStrong(keyspace);

    /// <summary>Returns the level that was given, whatever the keyspace is; null for none.</summary>
    public static EventualLevel? ParseLevel(this VerbContext context, Option<string> option) =>
        context.Get(option) is { } name ? Enum.Parse<EventualLevel>(name, ignoreCase: true) : null;

    public static VerbException NotForStrong(string keyspace) =>
        new($"--level is for eventual keyspaces, and {keyspace} is strong.");

    public static EventualKeyspace<Blob> AtOrDefault(this EventualKeyspace<Blob> keyspace, EventualLevel? level) =>
        level is { } chosen ? keyspace.At(chosen) : keyspace;
}
