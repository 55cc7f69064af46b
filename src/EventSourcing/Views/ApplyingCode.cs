using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Core.Values;

namespace GrainDb.Providers.Views;

/// <summary>
/// The code that makes a state of its events. A snapshot has the results of the code that wrote it, so it is not used
/// once that code has been corrected.
/// </summary>
/// <remarks>
/// The id of the build would be simpler, but then each deployment would replay every log.
/// </remarks>
internal static class ApplyingCode
{
    private const BindingFlags Own =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, string> Known = [];

    /// <summary>
    /// A hash of the state's constructors and <c>Apply</c> methods, of the grain's <c>TransitionState</c>, and of what
    /// these call in the assemblies of the three types. It has names in place of tokens, which each build numbers anew.
    /// </summary>
    public static string HashOf(Type grain, Type state, Type @event) =>
        Known.GetOrAdd(grain, _ => Compute(grain, state, @event));

    private static string Compute(Type grain, Type state, Type @event)
    {
        // A state may be a list, and an event a string. The code of .NET is vast, and changes with each patch.
        var assemblies = new[] { grain, state, @event }
            .Where(type => !Expressions.IsOfFramework(type))
            .Select(type => type.Assembly)
            .ToHashSet();
        MethodBase[] first =
        [
            .. InOrder(state.GetConstructors(Own).Where(IsOwn)),
            .. InOrder(MethodsOf(state).Where(method => method.Name == "Apply")),
            .. InOrder(MethodsOf(grain).Where(method => method.Name == "TransitionState" && IsOwn(method))),
        ];
        var lines = first.Select(NameOf).Concat(MethodCode.From(first, Follow).Select(Describe));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines))), 0, 8);

        bool IsOwn(MethodBase method) => assemblies.Contains(method.Module.Assembly);

        // The body of an iterator or an async method is in a class of its own.
        IEnumerable<MethodBase> Follow(MethodBase called) =>
            !IsOwn(called) ? []
            : called.GetCustomAttribute<StateMachineAttribute>() is { } machine
                ? [called, .. InOrder(machine.StateMachineType.GetMethods(Own))]
            : called is { IsVirtual: true, IsFinal: false }
                ? [called, .. InOrder(assemblies.SelectMany(each => OverridesOf(called, each)))]
            : [called];
    }

    /// <summary>An event can apply itself. Overloads count too, which only costs a needless replay.</summary>
    private static IEnumerable<MethodInfo> OverridesOf(MethodBase called, Assembly assembly) =>
        assembly
            .GetTypes()
            .Where(type => type.IsAssignableTo(called.DeclaringType))
            .SelectMany(type => type.GetMethods(Own))
            .Where(method => method.Name.EndsWith(called.Name, StringComparison.Ordinal));

    private static IEnumerable<MethodInfo> MethodsOf(Type? type) =>
        type is null ? [] : type.GetMethods(Own).Concat(MethodsOf(type.BaseType));

    /// <summary>Reflection promises no order.</summary>
    private static IEnumerable<MethodBase> InOrder(IEnumerable<MethodBase> methods) =>
        methods.OrderBy(NameOf, StringComparer.Ordinal);

    private static string NameOf(MemberInfo member) => $"{member.DeclaringType}: {member}";

    private static string Describe(Instruction instruction) =>
        instruction.Operand switch
        {
            byte[] bytes => $"{instruction.Code} {Convert.ToHexString(bytes)}",
            MemberInfo member => $"{instruction.Code} {NameOf(member)}",
            var text => $"{instruction.Code} {text}",
        };
}
