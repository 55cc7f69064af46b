using System.Text;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Catalog;

/// <summary>The keys at which a keyspace is split, so that each range lies under one rule.</summary>
internal static class RuleCuts
{
    public static Comparer<byte[]> KeyOrder { get; } =
        Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right));

    /// <summary>Each prefix and the first key after its keys, ascending.</summary>
    public static byte[][] Of(KeyspaceRegions? regions) =>
        regions is null or { Rules: [] }
            ? []
            :
            [
                .. new SortedSet<byte[]>(
                    regions
                        .Rules.Select(rule => Encoding.UTF8.GetBytes(rule.Prefix))
                        .SelectMany(prefix => new[] { prefix, After(prefix) }),
                    KeyOrder
                ),
            ];

    /// <summary>The cuts that lie inside an interval, not at its ends. A null end is none.</summary>
    public static byte[][] Inside(byte[][] cuts, byte[] start, byte[]? end) =>
        cuts.Length == 0
            ? cuts
            : Array.FindAll(cuts, cut =>
                KeyOrder.Compare(cut, start) > 0 && (end is null || KeyOrder.Compare(cut, end) < 0)
            );

    /// <summary>No byte of UTF-8 is 0xFF, so the last one can always be raised.</summary>
    private static byte[] After(byte[] prefix) => [.. prefix[..^1], (byte)(prefix[^1] + 1)];
}
