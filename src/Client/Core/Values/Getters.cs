using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Finds the field that a property shows. It reads the getter's code, because names can mislead: <c>Total</c> may be
/// twice <c>_total</c>.
/// </summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal static class Getters
{
    private const byte Nop = 0x00;
    private const byte LoadThis = 0x02;
    private const byte LoadLocal = 0x06;
    private const byte StoreLocal = 0x0A;
    private const byte Call = 0x28;
    private const byte Return = 0x2A;
    private const byte Branch = 0x2B;
    private const byte CallVirtual = 0x6F;
    private const byte NewObject = 0x73;
    private const byte LoadField = 0x7B;
    private const byte LoadFieldAddress = 0x7C;

    /// <summary>The field of an automatic property; null for another.</summary>
    public static FieldInfo? FindOwnField(PropertyInfo property) =>
        property.DeclaringType!.GetField(
            $"<{property.Name}>k__BackingField",
            BindingFlags.NonPublic | BindingFlags.Instance
        );

    /// <summary>
    /// The field that a getter returns, as it is or as a view or copy: <c>_lines.AsReadOnly()</c>. Null if the getter
    /// computes something.
    /// </summary>
    public static FieldInfo? FindField(PropertyInfo property)
    {
        var code = CodeOf(property);
        if (code is not [LoadThis, LoadField, _, _, _, _, ..])
            return code.IsEmpty ? FindOwnField(property) : null;
        var (module, arguments) = (property.Module, property.DeclaringType!.GenericTypeArguments);
        var field = module.ResolveField(BinaryPrimitives.ReadInt32LittleEndian(code[2..]), arguments, null);
        for (code = code[6..]; code is [Call or CallVirtual or NewObject, _, _, _, _, ..]; code = code[5..])
        {
            if (!KeepsItems(module.ResolveMethod(BinaryPrimitives.ReadInt32LittleEndian(code[1..]), arguments, null)!))
                return null;
        }

        // The second form is that of a block in a debug build.
        return code is [Return] or [StoreLocal, Branch, 0, LoadLocal, Return] ? field : null;
    }

    /// <summary>Whether a getter begins at its object, and not at something static.</summary>
    public static bool UsesInstance(PropertyInfo property) => CodeOf(property) is [LoadThis, ..];

    /// <summary>Whether a getter's own code reads one of some fields.</summary>
    public static bool ReadsAny(PropertyInfo property, IReadOnlyList<FieldInfo> fields)
    {
        for (var code = CodeOf(property); !code.IsEmpty; code = code[1..])
        {
            if (code is not [LoadThis, LoadField or LoadFieldAddress, _, _, _, _, ..])
                continue;
            try
            {
                var token = BinaryPrimitives.ReadInt32LittleEndian(code[2..]);
                var field = property.Module.ResolveField(token, property.DeclaringType!.GenericTypeArguments, null);
                if (field is not null && fields.Any(field.HasSameMetadataDefinitionAs))
                    return true;
            }
            catch (ArgumentException)
            {
                // These bytes were part of an operand.
            }
        }

        return false;
    }

    private static ReadOnlySpan<byte> CodeOf(PropertyInfo property) =>
        (property.GetMethod?.GetMethodBody()?.GetILAsByteArray()).AsSpan().TrimStart(Nop);

    private static bool KeepsItems(MethodBase method)
    {
        var owner = method.DeclaringType!;
        if (method is ConstructorInfo)
            return owner.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal)
                ?? owner.Name.StartsWith("<>z__ReadOnly", StringComparison.Ordinal);
        return ReflectedTypes.IsOfFramework(owner)
            && (
                method.Name is "AsReadOnly" or "AsEnumerable" or "ToList" or "ToArray" or "ToHashSet" or "ToDictionary"
                || method.Name.StartsWith("ToImmutable", StringComparison.Ordinal)
                || method.Name.StartsWith("ToFrozen", StringComparison.Ordinal)
            );
    }
}
