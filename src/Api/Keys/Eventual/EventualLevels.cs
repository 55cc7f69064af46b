using System.Globalization;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys.Eventual;

/// <summary>
/// Parses <c>GrainDb-Consistency</c> or <c>?consistency=</c> on eventual keyspaces: <c>one</c>, <c>quorum</c>,
/// <c>all</c>, <c>local</c>, <c>each</c>, <c>r=n</c> on reads, <c>w=n</c> on writes.
/// </summary>
internal static class EventualLevels
{
    public static EventualLevel Of(
        IHeaderDictionary headers,
        QueryParameters query,
        KeyspaceDescriptor keyspace,
        bool write
    ) => Consistency.Choice(headers, query) is { } choice ? Parse(choice, keyspace, write) : DefaultOf(keyspace);

    /// <summary>
    /// Local if the keyspace names regions. In one region that is a quorum; it differs only while the replicas of a
    /// former region are still leaving.
    /// </summary>
    public static EventualLevel DefaultOf(KeyspaceDescriptor keyspace) =>
        keyspace.Regions is null ? EventualLevel.Quorum : EventualLevel.Local;

    /// <summary>For how many replicas a level waits, in all regions together.</summary>
    public static int Needed(EventualLevel level, KeyspaceDescriptor keyspace) =>
        level.Kind switch
        {
            EventualLevelKind.Local => level.Needed(keyspace.ReplicationFactor),
            EventualLevelKind.Each => level.Needed(keyspace.ReplicationFactor) * RegionsOf(keyspace),
            _ => level.Needed(ReplicasOf(keyspace)),
        };

    /// <exception cref="GrainDbException">It is not valid for eventual keyspaces.</exception>
    public static EventualLevel Parse(string choice, KeyspaceDescriptor keyspace, bool write)
    {
        var level = choice.Trim([' ', '\t']);
        return level switch
        {
            "one" => EventualLevel.One,
            "quorum" => EventualLevel.Quorum,
            "all" => EventualLevel.All,
            "local" => EventualLevel.Local,
            "each" => EventualLevel.Each,
            _ when level.StartsWith("r=", StringComparison.Ordinal)
                    || level.StartsWith("w=", StringComparison.Ordinal) => ParseCount(level, keyspace, write),
            _ when level.Split(';')[0].Trim([' ', '\t']) is "linearizable" or "session" or "bounded" or "eventual" =>
                throw BadInput.Unsupported(
                    $"{Consistency.Header} '{QueryParameters.Shorten(choice)}' is for strong keyspaces; "
                        + $"this one is eventual and {Choices(write)}."
                ),
            _ => throw BadInput.Request(
                $"{Consistency.Header} is '{QueryParameters.Shorten(choice)}'; an eventual keyspace {Choices(write)}."
            ),
        };
    }

    public static string NameOf(EventualLevel level, bool write) =>
        level.Kind switch
        {
            EventualLevelKind.One => "one",
            EventualLevelKind.Quorum => "quorum",
            EventualLevelKind.All => "all",
            EventualLevelKind.Local => "local",
            EventualLevelKind.Each => "each",
            EventualLevelKind.Count => string.Create(
                CultureInfo.InvariantCulture,
                $"{(write ? 'w' : 'r')}={level.Count}"
            ),
            _ => throw new ArgumentOutOfRangeException(nameof(level), level, "Unknown level."),
        };

    private static EventualLevel ParseCount(string level, KeyspaceDescriptor keyspace, bool write)
    {
        if (level[0] != (write ? 'w' : 'r'))
            throw BadInput.Unsupported(
                $"{Consistency.Header} '{QueryParameters.Shorten(level)}' is for {(write ? "reads" : "writes")}; "
                    + $"an eventual keyspace {Choices(write)}."
            );
        if (
            !int.TryParse(level.AsSpan(2), NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            || count == 0
        )
            throw BadInput.Request(
                $"{Consistency.Header} is '{QueryParameters.Shorten(level)}'; "
                    + $"n must be a whole number from 1 to {ReplicasOf(keyspace)}."
            );
        return count <= ReplicasOf(keyspace)
            ? EventualLevel.Of(count)
            : throw BadInput.Unsupported(
                $"{Consistency.Header} is '{QueryParameters.Shorten(level)}'; "
                    + $"the keyspace '{keyspace.Name}' has only {ReplicasOf(keyspace)} replicas of each key."
            );
    }

    private static int RegionsOf(KeyspaceDescriptor keyspace) => Math.Max(1, keyspace.Regions?.Copies.Count ?? 1);

    private static int ReplicasOf(KeyspaceDescriptor keyspace) => keyspace.ReplicationFactor * RegionsOf(keyspace);

    private static string Choices(bool write) =>
        write ? "writes one, quorum, all, local, each or w=n" : "reads one, quorum, all, local, each or r=n";
}
