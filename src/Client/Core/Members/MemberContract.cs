using System.Text;
using System.Text.Json;

namespace GrainDb.Client.Core.Members;

/// <summary>How a serializer reads the JSON of a type.</summary>
internal enum ContractKind
{
    /// <summary>A scalar, or JSON that a converter reads as a whole. Nothing in it is unknown.</summary>
    Opaque,

    /// <summary>An object with <see cref="MemberContract.DescribeMembers"/>.</summary>
    Members,

    /// <summary>An array, or an object that has the array in <c>$values</c>.</summary>
    List,

    /// <summary>An object whose names are keys, and no members.</summary>
    Dictionary,

    /// <summary>The JSON of one of several types. <see cref="MemberContract.Classify"/> tells which.</summary>
    Union,
}

/// <summary>A member that a class names, even if it neither reads nor writes it.</summary>
/// <param name="Name">Its name in JSON.</param>
/// <param name="Contract">Of its value; null unless the serializer both writes and reads that by its parts.</param>
internal sealed record KnownMember(string Name, MemberContract? Contract)
{
    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(Name);
}

/// <summary>
/// Tells <see cref="UnknownMembers"/> which stored members a serializer knows for one type. It describes its parts only
/// when they are needed, because a class can contain itself. Keep it, because it remembers them. Thread-safe.
/// </summary>
internal abstract class MemberContract
{
    /// <summary>Two objects have the same class if this is equal.</summary>
    public abstract Type Type { get; }

    public abstract ContractKind Kind { get; }

    /// <summary>Of the elements of a list, or the values of a dictionary; null if they are opaque.</summary>
    public abstract MemberContract? Items { get; }

    /// <summary>Whether a read takes a name in another case, if no member has that very name.</summary>
    public abstract bool IgnoresCase { get; }

    /// <summary>Whether <c>$id</c> numbers an object, and <c>$ref</c> stands for one. Only the root is asked.</summary>
    public abstract bool HasRefs { get; }

    /// <summary>Whether the class keeps all further members itself, as extension data.</summary>
    public abstract bool HasExtensionData { get; }

    /// <summary>The member that names the class of a value; null if all values have <see cref="Type"/>.</summary>
    public abstract string? TypeMember { get; }

    /// <summary>Whether a read looks for <see cref="TypeMember"/> behind other members than <c>$id</c>.</summary>
    public virtual bool TakesLateTypeMember => false;

    /// <summary>False if no value can have an unknown member, so that nobody needs to look.</summary>
    public bool CanHaveMembers =>
        Kind is ContractKind.Members or ContractKind.Union || TypeMember is not null || Items is not null;

    private MemberTable Table => field ??= new([.. DescribeMembers()]);

    /// <summary>Reads a value of this type, and returns the JSON that a write of it gives.</summary>
    public abstract string Rewrite(ReadOnlySpan<byte> json);

    /// <summary>Finds the class that an object names.</summary>
    /// <param name="reader">At the start of the object.</param>
    /// <param name="isNamed">False if it names none, or one that this program lacks. It is then read as this.</param>
    public MemberContract ClassAt(Utf8JsonReader reader, out bool isNamed)
    {
        var named = TypeMember is { } member && PeekClassName(reader, member) is { } name ? FindClass(name) : null;
        isNamed = named is not null;
        return named ?? Classify(reader) ?? this;
    }

    /// <summary>Finds the type that a read infers from the content of a value; null if it infers none.</summary>
    /// <param name="reader">At the start of the value.</param>
    public virtual MemberContract? Classify(Utf8JsonReader reader) => null;

    /// <summary>Finds the member whose name the reader is at; null if the class has none.</summary>
    /// <param name="reader">At a name.</param>
    /// <param name="expected">
    /// 0 for the first member of an object. Members mostly come in the class's order, which saves looking them up.
    /// </param>
    public KnownMember? FindMember(ref Utf8JsonReader reader, ref int expected)
    {
        var table = Table;
        if (expected < table.Members.Length && reader.ValueTextEquals(table.Members[expected].Utf8Name))
            return table.Members[expected++];
        var name = JsonPart.ReadName(ref reader);
        if (
            !table.Exact.TryGetValue(name, out var place)
            && !(IgnoresCase && table.AnyCase.TryGetValue(name, out place))
        )
            return null;
        expected = place + 1;
        return table.Members[place];
    }

    /// <summary>All members that the class names, best in the order in which it writes them.</summary>
    protected abstract IEnumerable<KnownMember> DescribeMembers();

    /// <summary>The class that a value of <see cref="TypeMember"/> names; null if this program lacks it.</summary>
    protected abstract MemberContract? FindClass(string name);

    private string? PeekClassName(Utf8JsonReader reader, string member)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals(member))
            {
                reader.Read();
                return JsonPart.ReadName(ref reader);
            }

            if (!TakesLateTypeMember && !reader.ValueTextEquals("$id"u8))
                break;
            reader.Skip();
        }

        return null;
    }

    private sealed class MemberTable
    {
        public MemberTable(KnownMember[] members)
        {
            Members = members;
            foreach (var (place, member) in members.Index())
            {
                Exact.TryAdd(member.Name, place);
                AnyCase.TryAdd(member.Name, place);
            }
        }

        public KnownMember[] Members { get; }

        public Dictionary<string, int> Exact { get; } = new(StringComparer.Ordinal);

        public Dictionary<string, int> AnyCase { get; } = new(StringComparer.OrdinalIgnoreCase);
    }
}
