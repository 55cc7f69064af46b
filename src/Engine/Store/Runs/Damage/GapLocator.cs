using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>Finds out from a file's indexes which versions a damaged block had.</summary>
internal static class GapLocator
{
    /// <summary>Every block lies before its parent, so its offset leads to it. Blocks.</summary>
    /// <param name="damaged">The block. For a filter, the answer is its section.</param>
    /// <param name="tryRead">Returns another block of the file; null if that is damaged too.</param>
    public static KeyGap Find(RunFile file, BlockHandle damaged, Func<BlockHandle, byte[]?> tryRead)
    {
        var gap = new KeyGap(
            file.FirstKey,
            Timestamp.Max,
            file.LastKey,
            file.LastTimestamp,
            file.Summary.Oldest,
            file.Summary.Newest,
            file.Summary.Payload,
            Filter: []
        );
        if (TryOpen(file.Root) is not { } root)
            return gap;
        var section = Enter(root);
        if (section.Filter == damaged)
            return gap;
        gap = gap with { Filter = tryRead(section.Filter) ?? [] };
        if (TryOpen(section.Handle) is not { } index || TryOpen(Enter(index).Handle) is not { } versions)
            return gap;
        var value = versions.Entries().First(entry => entry.IsApart && entry.Handle == damaged);
        var (key, at) = (value.Key.ToArray(), value.Version.Timestamp);
        return new(key, at.Next, key, at, at, at, value.Payload, Filter: []) { ExpiresAt = value.Version.ExpiresAt };

        RunBlock? TryOpen(BlockHandle handle) =>
            handle != damaged && tryRead(handle) is { } bytes ? RunBlock.Of(bytes) : null;

        // Narrows the gap to the child that has the block.
        BlockEntry Enter(RunBlock parent)
        {
            var place = 0;
            for (; parent[place].Handle.Offset < damaged.Offset; place++)
                gap = gap with { FirstKey = parent[place].Key.ToArray(), Before = parent[place].Version.Timestamp };
            var child = parent[place];
            gap = gap with
            {
                LastKey = child.Key.ToArray(),
                LastVersion = child.Version.Timestamp,
                Oldest = child.Summary.Oldest,
                Newest = child.Summary.Newest,
                Bytes = child.Summary.Payload,
            };
            return child;
        }
    }
}
