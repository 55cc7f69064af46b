using System.Buffers.Binary;
using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace GrainDb.Client.Core.Values;

/// <summary>One instruction of a method.</summary>
/// <param name="Code">What it does.</param>
/// <param name="Operand">The member or the string that its token names, or else the bytes of its operand.</param>
internal readonly record struct Instruction(OpCode Code, object? Operand);

/// <summary>Reads the code of a user's methods, where no trial run can tell what they depend on.</summary>
internal static class MethodCode
{
    private const byte FirstOfTwo = 0xFE;

    private static readonly FrozenDictionary<short, OpCode> Codes = typeof(OpCodes)
        .GetFields(BindingFlags.Public | BindingFlags.Static)
        .Select(field => (OpCode)field.GetValue(obj: null)!)
        .ToFrozenDictionary(code => code.Value);

    /// <summary>The instructions of some methods, and of all that these call. A native program has none.</summary>
    /// <param name="first">Where to begin.</param>
    /// <param name="follow">The methods whose code counts for a call: none, itself, or also overrides.</param>
    public static IEnumerable<Instruction> From(
        IEnumerable<MethodBase> first,
        Func<MethodBase, IEnumerable<MethodBase>> follow
    )
    {
        var seen = new HashSet<(Module, int)>();
        for (
            var open = new Queue<MethodBase>(first);
            RuntimeFeature.IsDynamicCodeSupported && open.TryDequeue(out var method);

        )
        {
            foreach (var instruction in seen.Add((method.Module, method.MetadataToken)) ? Of(method) : [])
            {
                yield return instruction;
                foreach (var next in instruction.Operand is MethodBase called ? follow(called) : [])
                    open.Enqueue(next);
            }
        }
    }

    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2026",
        Justification = "The trimmer keeps what a method's code names."
    )]
    private static List<Instruction> Of(MethodBase method)
    {
        var (ofType, ofMethod) = (
            method.DeclaringType?.GetGenericArguments(),
            method.IsGenericMethod ? method.GetGenericArguments() : null
        );
        var instructions = new List<Instruction>();
        for (ReadOnlySpan<byte> rest = method.GetMethodBody()?.GetILAsByteArray(); !rest.IsEmpty; )
        {
            var code = Codes[rest[0] == FirstOfTwo ? BinaryPrimitives.ReadInt16BigEndian(rest) : rest[0]];
            rest = rest[code.Size..];
            var operand = rest[..SizeOf(code.OperandType, rest)];
            rest = rest[operand.Length..];
            instructions.Add(
                new(
                    code,
                    code.OperandType switch
                    {
                        OperandType.InlineString => method.Module.ResolveString(
                            BinaryPrimitives.ReadInt32LittleEndian(operand)
                        ),
                        OperandType.InlineMethod
                        or OperandType.InlineField
                        or OperandType.InlineType
                        or OperandType.InlineTok => method.Module.ResolveMember(
                            BinaryPrimitives.ReadInt32LittleEndian(operand),
                            ofType,
                            ofMethod
                        ),
                        _ => operand.ToArray(),
                    }
                )
            );
        }

        return instructions;
    }

    /// <summary>As ECMA-335, partition III, has it. A switch has the number of its targets, and then each.</summary>
    private static int SizeOf(OperandType type, ReadOnlySpan<byte> operand) =>
        type switch
        {
            OperandType.InlineNone => 0,
            OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
            OperandType.InlineVar => 2,
            OperandType.InlineI8 or OperandType.InlineR => 8,
            OperandType.InlineSwitch => 4 + (4 * BinaryPrimitives.ReadInt32LittleEndian(operand)),
            _ => 4,
        };
}
