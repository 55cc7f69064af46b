using System.Text.Json;
using GrainDb.Shared;

namespace GrainDb.Client.Core.Members;

/// <summary>
/// Two releases of a class share their values, so an update would erase the members that only the other release has.
/// This carries them over from the stored JSON into the new one, at any depth. It asks the class's contract what is
/// unknown, because the two documents cannot tell a member that was set to null from one that the class lacks.
/// </summary>
internal static class UnknownMembers
{
    /// <summary>Returns the new JSON, with the stored members that the contract does not name.</summary>
    /// <param name="stored">What the write replaces. If that is no JSON, it has no members.</param>
    /// <param name="written">What the serializer has made of the new value.</param>
    /// <param name="contract">Of the declared type of both.</param>
    /// <param name="isSibling">
    /// Whether <paramref name="written"/> has the unknown members of other stored values, which must agree with these.
    /// </param>
    /// <returns><paramref name="written"/> itself if nothing is unknown.</returns>
    /// <exception cref="NotSupportedException">It cannot tell where a member belongs. The message names it.</exception>
    public static ReadOnlyMemory<byte> Carry(
        ReadOnlyMemory<byte> stored,
        ReadOnlyMemory<byte> written,
        MemberContract contract,
        bool isSibling = false
    )
    {
        if (!MayBeIn(stored, contract))
            return written;
        JsonPart old;
        try
        {
            old = JsonPartParser.Parse(JsonEncoding.ToUtf8(stored.ToArray()), contract);
        }
        catch (JsonException)
        {
            return written;
        }

        var changed = JsonPartParser.Parse(written, contract);
        PartMatcher.Match(old, changed);
        return JsonPartWriter.WriteMerged(changed, isSibling);
    }

    /// <summary>
    /// Whether a value may have unknown members. The usual answer is no, so this takes one pass and builds nothing.
    /// </summary>
    public static bool MayBeIn(ReadOnlyMemory<byte> stored, MemberContract contract)
    {
        if (!contract.CanHaveMembers)
            return false;
        try
        {
            var reader = new Utf8JsonReader(JsonEncoding.ToUtf8(stored.Span), JsonPart.ReaderOptions);
            return reader.Read() && MayHaveAny(ref reader, contract, contract.HasRefs);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static bool MayHaveAny(ref Utf8JsonReader reader, MemberContract? contract, bool hasRefs)
    {
        if (contract?.Kind == ContractKind.Union)
            contract = contract.Classify(reader);
        if (reader.TokenType == JsonTokenType.StartObject && contract is not null)
            return ObjectMayHaveAny(ref reader, contract, hasRefs);
        if (
            reader.TokenType != JsonTokenType.StartArray
            || contract is not { Kind: ContractKind.List, Items: { } items }
        )
        {
            reader.Skip();
            return false;
        }

        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (MayHaveAny(ref reader, items, hasRefs))
                return true;
        }

        return false;
    }

    private static bool ObjectMayHaveAny(ref Utf8JsonReader reader, MemberContract declared, bool hasRefs)
    {
        var own = declared.ClassAt(reader, out var isNamed);
        var expected = 0;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
        {
            var role = JsonPartParser.RoleAt(
                ref reader,
                own,
                isNamed ? declared.TypeMember : null,
                hasRefs,
                ref expected
            );
            reader.Read();
            if (role.Role == MemberRole.Unknown || MayHaveAny(ref reader, role.Contract, hasRefs))
                return true;
        }

        return false;
    }
}
