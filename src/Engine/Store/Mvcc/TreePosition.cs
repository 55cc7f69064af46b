namespace GrainDb.Engine.Mvcc;

/// <summary>An entry of the tree, or its end if <see cref="Leaf"/> is null. Valid until the tree changes.</summary>
internal readonly record struct TreePosition(LeafBlock? Leaf, int Index)
{
    /// <summary>The position after the last entry.</summary>
    public static readonly TreePosition End;

    /// <summary>The entry. Invalid at the end.</summary>
    public ref VersionEntry Entry => ref Leaf!.Entries[Index];
}
